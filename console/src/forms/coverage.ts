/** Predicts which resources a grant by wildcard or label covers. The prediction only explains a change; the cluster decides. */
import { optional, reads, withPages } from "../api/reads";
import type { Grant, Page } from "../api/types";
import { until } from "../base/format";
import { nameHosts } from "../parts/labels";
import { scopeOf, type Scope, type Scoped } from "./scope";

export interface Target extends Scoped {
  name: string;
  organization_id?: string | null;
  labels?: string[] | null;
}

export interface Selector {
  pattern?: string | null;
  organization_id?: string | null;
  labels?: string[] | null;
}

const EFFECTS_MAX = 8;

/** The grants that can cover several resources. A grant by label has the wildcard "*". */
export const selectingGrants = optional(withPages(reads.grants("*"), 8));

const hasLabels = (selector: Selector, labels: Target["labels"]): boolean => (selector.labels ?? []).every((label) => labels?.includes(label));

export function selects(selector: Selector, target: Target): boolean {
  const pattern = selector.pattern?.split("*").map((part) => part.replace(/\W/g, "\\$&")).join(".*");
  return pattern !== undefined && (selector.organization_id ?? "") === (target.organization_id ?? "") &&
    new RegExp(`^${pattern}$`).test(target.name) && hasLabels(selector, target.labels);
}

/** Parses "web-*" or "acme/web-*". Without a wildcard, labels select among the resources that have no organization. */
export function selectorOf(wildcard: string, labels: string[]): Selector {
  const [pattern, organization = ""] = (wildcard || "*").toLowerCase().split("/").reverse();
  return { pattern: pattern ?? "*", organization_id: organization, labels };
}

const subjectOf = (g: Grant): string => (g.subject_kind === "user" ? g.subject_name : `The ${g.subject_kind} ${g.subject_name}`);
const gain = (g: Grant, scope: Scope): string =>
  `${subjectOf(g)} gains ${scope === "opens" ? "access" : "sudo or groups, but no login,"} through the grant for ${nameHosts(g.resource_name)}`;
const isValid = (g: Grant): boolean => g.expires_at == null || until(g.expires_at) > 0;

function summarize(all: string[], grants: Page<Grant> | null): string[] {
  const more = all.length - EFFECTS_MAX;
  return [...all.slice(0, EFFECTS_MAX), ...(more > 0 ? [`Access changes through ${more} more grants.`] : []),
    ...(grants?.next_cursor == null ? [] : ["The cluster has further grants by wildcard or label, which were not checked."])];
}

/** Who gains and who loses access when a resource is created (`before` is null) or changed. */
export function accessChanges(grants: Page<Grant> | null, before: Target | null, after: Target): string[] {
  return summarize((grants?.items ?? []).filter(isValid).flatMap((g) => {
    const scopeAt = (r: Target | null): Scope => (r !== null && selects(g, r) ? scopeOf(g, r) : "excluded");
    const [had, has] = [scopeAt(before), scopeAt(after)];
    return had === has ? [] : has === "excluded" || had === "opens" ? `${subjectOf(g)} loses the access of the grant for ${nameHosts(g.resource_name)}.` : `${gain(g, has)}.`;
  }), grants);
}

/** Who gains access to the hosts that a join token publishes. Their names are not known yet. */
export const accessToNewHosts = (grants: Page<Grant> | null, labels: string[]): string[] =>
  summarize((grants?.items ?? []).filter((g) => isValid(g) && g.pattern != null && (g.organization_id ?? "") === "" && hasLabels(g, labels)).flatMap((g) => {
    const scope = scopeOf(g, { protocol: "ssh" });
    return scope === "excluded" ? [] : `${gain(g, scope)}${g.pattern === "*" ? "" : ", if the host's name matches"}.`;
  }), grants);
