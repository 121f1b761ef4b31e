import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import type { Explanation } from "../src/api/types";
import { CAUSES, findingsOf, refusalCause } from "../src/why/causes";

const source = (path: string): string => readFileSync(`../src/authority/${path}`, "utf8");
const body = (text: string, name: string): string => text.slice(text.indexOf(`${name}(`)).split("\n}\n")[0]!;
const all = (text: string, pattern: RegExp): string[] => [...text.matchAll(pattern)].map((match) => match[1]!);

test("the console has a remedy for exactly the codes that an authority reports", () => {
  const reported = new Set([
    ...all(body(source("nouns/access/explain/explain.c"), "reason_name"), /"(\w+)"/g),
    ...all(body(source("nouns/access/grants/summary.c"), "grant_state_name"), /"(\w+)"/g),
    ...all(source("nouns/access/explain/explain_obstacles.c"), /\w+_obstacle\(\s*&?l,\s*"(\w+)"/g),
    ...all(source("nouns/access/explain/explain_accounts.c"), /^ {4}\{"(\w+)", "/gm),
    ...all(source("nouns/access/explain/explain_near_misses.c"), /put_miss\(\s*l,\s*"(\w+)"/g),
    ...all(source("../wire/messages/probe_msg.c"), /\{"(\w+)", STEP_\w+, PROBE_(?:FAILED|WARNING)/g),
    ...all(source("state/refusal_cause.c"), /\{"(\w+)",\s*REFUSED_/g),
  ]);
  assert.deepEqual(Object.keys(CAUSES).sort(), [...reported].sort());
});

const refused = (reason: string, more: object = {}): Explanation => ({
  login: "ana", resource: "db1", verdict: "allow", resource_verdict: "allow", reason: "granted", detail: "", grant_count: 1, grants: [], obstacles: [], devices: [],
  commands: [], last_refusal: { at: "", reason, detail: "Reported.", outdated: false }, ...more,
});

test("a refused target is reported once, with the authority's more precise cause", () => {
  const e = refused("target_refused", { obstacles: [{ reason: "local_target", detail: "Local." }] });
  assert.deepEqual([findingsOf(e).map((f) => f.code), refusalCause(e)], [["local_target"], "Local."]);
  assert.deepEqual(findingsOf(refused("target_refused")).map((f) => f.fixes), [["allowLocal", "editTarget"]]);
});

test("any other error of a serving node leads to the node's log", () => {
  assert.match(findingsOf(refused("io"))[0]!.onNode![0]!, /journalctl/);
});
