/** The list of resources. Failing and offline resources come first. */
import { useState } from "preact/hooks";
import { Problem } from "../api/problem";
import { useReads } from "../api/read";
import { optional, reads, withFilters } from "../api/reads";
import type { Page, Resource } from "../api/types";
import { fullName } from "../api/ways";
import { href } from "../base/address";
import { listCommand, number } from "../base/format";
import { resourceActions } from "../forms/bulk";
import { useBulk } from "../forms/bulk_dialog";
import { FormButton } from "../forms/dialog";
import { isClusterAdmin } from "../forms/form";
import { createResource, delegatedPools } from "../forms/resource";
import { AddMenu } from "../guides/add_menu";
import { Filters, filtersOf, isFiltered, NoMatch, Search, ValueFilter } from "../parts/filters";
import { Labels, shownLabels } from "../parts/labels";
import { countRows, useLongList } from "../parts/long_list";
import { Empty, Head, With } from "../parts/page";
import { ConnectAction, ResourceStatus, STATUS_MARKS, TypeIcon } from "../parts/resource_cells";
import { usePerson } from "../parts/signed_in";
import { serverSort } from "../parts/sorting";
import { Table } from "../parts/table";

const SORT_KEYS = { Status: "status", Name: "name", Protocol: "protocol", "Serving node": "node" };

const serverOf = (r: Resource) => r.node_name ?? r.egress_pool_name;

/** ", 2 failing, 1 offline". A part of the list gives only a lower bound, unless it is in the default order and includes a working resource. */
function problems({ items, next_cursor }: Page<Resource>, sort: string): string {
  const isExact = next_cursor === null || (sort === "status" && ["online", "healthy"].includes(items.at(-1)?.status ?? ""));
  return ["failing", "offline"].map((status) => {
    const rows = items.filter((r) => r.status === status).length;
    return rows === 0 ? "" : `, ${isExact ? "" : "at least "}${number(rows)} ${status}`;
  }).join("");
}

export function Resources() {
  const filters = filtersOf("q", "protocol", "label", "node", "status");
  const sort = serverSort(SORT_KEYS);
  const [read, more] = useLongList(withFilters(reads.resourcesLike(""), { ...filters, sort }));
  const person = usePerson();
  const select = useBulk(resourceActions);
  const services = new Map(person.resources?.map((s) => [s.id, s]));
  return (
    <With reads={{ resources: read, open: reads.open, pools: optional(reads.pools) }} missing={<><Head title="Resources" /><NoMatch noun="resources" /></>}>
      {({ resources, resources: { items, total }, open, pools }) => {
        const sessions = Map.groupBy(open.items, (s) => s.resource_id);
        const isEmpty = items.length === 0 && !isFiltered(filters);
        return (
          <>
            <Head title="Resources" command={listCommand("resource", filters)}
              acts={isClusterAdmin(person) ? <AddMenu /> : delegatedPools(pools?.items ?? []).length > 0 && <FormButton primary form={createResource()} />}>
              {isEmpty ? "A resource is a service that users reach through a node." : `${countRows(resources, "resource", filters)}${problems(resources, sort)}.`}
            </Head>
            {!isEmpty && (
              <Filters shown={items.length} total={total}>
                <Search label="Search resources" />
                <ResourceFilters listed={resources} isNarrowed={isFiltered(filters)} />
              </Filters>
            )}
            <Table label="Resources" rows={items} sortKeys={SORT_KEYS} select={select} id={(r) => r.id} to={(r) => href("resources", fullName(r))}
              empty={isEmpty ? <NoResource /> : <NoMatch noun="resources" />} columns={[
                { name: "Name", cell: (r) => <><TypeIcon of={r} />{fullName(r)}</>,
                  under: (r) => <><ResourceStatus of={r} /> · {[r.protocol, serverOf(r)].filter(Boolean).join(" via ")}</> },
                { name: "Description", cell: (r) => r.purpose, wide: true },
                { name: "Labels", cell: (r) => shownLabels(r.labels).length > 0 && <Labels of={r.labels} />, wide: true },
                { name: "Protocol", cell: (r) => r.protocol, wide: true },
                { name: "Serving node", cell: serverOf, wide: true },
                { name: "Status", cell: (r) => <><ResourceStatus of={r} />{r.problem != null && <div class="note">{r.problem}</div>}</>, wide: true },
                { name: "Sessions", cell: (r) => sessions.get(r.id)?.length, wide: true, end: true },
                { name: "Actions", cell: (r) => <ConnectAction resource={r} service={services.get(r.id)} person={person} />, end: true },
              ]} />
            {more(resources)}
          </>
        );
      }}
    </With>
  );
}

/** The options are the values of all resources. The page reads the resources that it does not list only when the user turns to a filter. */
function ResourceFilters({ listed, isNarrowed }: { listed: Page<Resource>; isNarrowed: boolean }) {
  const [isUsed, setUsed] = useState(false);
  const answers = useReads(isUsed && (isNarrowed || listed.next_cursor !== null) ? { all: reads.resources } : {});
  const { items } = (answers instanceof Problem ? undefined : answers?.all) ?? listed;
  return (
    <div class="values" onPointerEnter={() => setUsed(true)} onFocusIn={() => setUsed(true)}>
      <ValueFilter name="protocol" all="All protocols" values={items.map((r) => r.protocol)} />
      <ValueFilter name="label" all="All labels" values={items.flatMap((r) => shownLabels(r.labels))} />
      <ValueFilter name="node" all="All nodes" values={items.map((r) => r.node_name)} />
      <ValueFilter name="status" all="Any status" values={Object.keys(STATUS_MARKS)} />
    </div>
  );
}

const NoResource = () => (
  <Empty title="No resources" command="rap resource create web1 --node N --protocol ssh">
    Add a server, a database or an internal site, and users reach it by name.
  </Empty>
);
