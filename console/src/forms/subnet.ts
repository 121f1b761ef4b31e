/** Forms and actions for subnets and exit nodes. */
import { act, at, type Act } from "../api/acts";
import type { Network } from "../api/types";
import { list, prefixes } from "../base/format";
import { command, editStep, form, sentences, type Choice, type Field } from "./form";
import { operand } from "./subnet_enable";
import { suggest } from "./suggestions";

const DNS: Field[] = [
  { key: "dns_servers", option: "dns", kind: "list", label: "DNS servers", cleared: "none", hint: "Addresses in the subnet, separated by commas." },
  { key: "dns_domains", option: "domain", kind: "list", label: "DNS domains", cleared: "none",
    hint: "Clients resolve these domains with the DNS servers (split DNS). A private top-level domain such as lan is allowed." },
  { key: "dns_search", option: "search", kind: "list", label: "Search domains", cleared: "none",
    hint: "With corp.example, the short name wiki stands for wiki.corp.example." },
];

/** The domains apply only with servers, and the servers need at least one domain. */
const dnsFields = (value: (key: string) => string): Field[] =>
  value("dns_servers") === "" ? [DNS[0]!] : [DNS[0]!, { ...DNS[1]!, missing: value("dns_search") === "" && "Enter a DNS domain or a search domain." }, DNS[2]!];

/** The servers also resolve the search domains. */
export const splitDns = (n: Network): string =>
  n.dns_servers?.length ? `${list([...new Set([...n.dns_domains ?? [], ...n.dns_search ?? []])])} at ${list(n.dns_servers)}` : "off";

const IPV6: Field = { key: "network6", option: "network6", label: "IPv6 prefix" };

export const ROUTE_ACTIONS: Record<string, string> = { reach: "Allow", refuse: "Reject", around: "Bypass the tunnel" };

export const createSubnet = form({
  method: "vpn.create", button: "Create a subnet", title: "Create a subnet or exit node", verb: "Create", reads: {},
  layout: () => ({
    fields: (value) => {
      const isSubnet = value("type") === "";
      return [
        { key: "name", label: "Name", required: true },
        { key: "type", label: "Type", choices: [["", "Subnet: a private network"], ["exit", "Exit node: the internet"]] },
        isSubnet && { key: "network", option: "network", label: "Address range", missing: value("network6") === "" && "Enter an IPv4 range, an IPv6 prefix, or both.",
          hint: "An IPv4 range such as 10.20.0.0/16." },
        isSubnet && { ...IPV6, hint: "A prefix such as fd00:1::/64. A subnet has an IPv4 range, an IPv6 prefix, or both." },
        { key: "nodes", option: "node", kind: "list", label: "Routers", required: true, suggest: suggest.nodes,
          hint: `Nodes with the role \`${isSubnet ? "vpn-connector" : "vpn-exit"}\`, separated by commas. Assign the role on the node's page.` },
        isSubnet && value("network") !== "" && { key: "address", option: "address", label: "Floating address", advanced: true,
          hint: "An unused address that moves with the active router, so that connections survive a failover." },
        isSubnet && { key: "nat", option: "nat", label: "NAT", choices: [["", "On"], ["off", "Off: hosts see each user's own address"]], advanced: true },
        isSubnet && value("network") !== "" && { key: "as", option: "as", label: "Publish under another range", hint: "Use this if the real range overlaps another subnet.", advanced: true },
        ...(isSubnet && value("as") === "" ? dnsFields(value).map((field) => ({ ...field, advanced: true })) : []),
        { key: "organization_id", option: "org", label: "Organization", suggest: suggest.organizations, advanced: true },
      ];
    },
    plan: (input) => {
      const { body: { as: mapped, ...body }, words } = input.options();
      const [name, isExit, [active, ...standbys]] = [input.text("name"), input.text("type") === "exit", input.items("nodes")];
      const range = isExit ? { network: "internet" } : mapped === undefined ? {} : { network: mapped, real_network: input.text("network") };
      return {
        effects: sentences(
          `${active} routes the traffic of ${name} to ${isExit ? "the internet" : prefixes({ network: input.text("network"), network6: input.text("network6") })}.`,
          standbys.length === 0 ? "There is no standby router." : `The standby routers are ${list(standbys)}.`,
          mapped !== undefined && `Users reach the subnet at ${input.text("as")}.`,
          input.text("nat") === "off" && `The site's IP router needs a route to 198.18.0.0/15 via ${input.text("address")}.`,
          input.items("dns_domains").length > 0 && `Clients resolve ${list(input.items("dns_domains"))} with ${list(input.items("dns_servers"))}.`,
          input.items("dns_search").length > 0 && `Clients complete short names with ${list(input.items("dns_search"))}.`,
          `Users need a grant for ${name}.`),
        steps: [{ command: command("subnet create", [name], [...(isExit ? ["--network", "internet"] : []), ...words]),
          request: ["POST", "/v1/vpn-connections", { name, ...body, ...range }] }],
        did: `created ${name}`, about: name,
      };
    },
  }),
});

export const editSubnet = (n: Network, name: string) => form({
  method: "vpn.set", button: "Edit", title: `Edit ${name}`, verb: "Save", reads: {},
  layout: () => ({
    current: { network6: n.network6 ?? "", dns_servers: (n.dns_servers ?? []).join(", "), dns_domains: (n.dns_domains ?? []).join(", "),
      dns_search: (n.dns_search ?? []).join(", "), router: n.owner_name ?? "" },
    fields: (value) => [
      (n.owner_name == null || (n.node_names ?? []).length > 1) && { key: "router", label: "Active router",
        choices: [...(n.owner_name == null ? [["", "None"] as const] : []), ...(n.node_names ?? []).map((node): Choice => [node, node])] },
      n.network !== "internet" && n.peer == null && { ...IPV6, cleared: "none", required: n.network == null, hint: "A prefix such as fd00:1::/64." },
      ...(n.network !== "internet" && n.network != null && n.real_network == null ? dnsFields(value) : []),
    ],
    plan: (input) => ({
      effects: sentences(...input.differences(),
        input.changed("dns_servers") && input.text("dns_servers") === "" && "Split DNS is turned off.",
        input.changed("router") && "If the previous router cannot reach an authority, power it off first. It may otherwise continue to forward traffic."),
      steps: [
        ...editStep(input, "subnet set", [operand(n)], "POST", at("vpn-connections", n.id)),
        ...(input.changed("router") ? [{ command: command("subnet move", [operand(n), input.text("router")]),
          request: ["POST", at("vpn-connections", n.id, "/move"), { node: input.text("router") }] as ["POST", string, object], field: "router" }] : []),
      ],
      did: `changed ${name}`, about: n.name,
    }),
  }),
});

export const addRoutePolicy = (n: Network, name: string) => form({
  method: "vpn.route", button: "Add a route policy", title: `Add a route policy to ${name}`, verb: "Add", reads: {},
  layout: () => ({
    initial: { action: "refuse" },
    fields: (value) => [
      { key: "cidr", label: "Address range", required: true, hint: "An IPv4 range such as 10.20.7.0/24, or a single address." },
      { key: "action", option: "action", label: "Action", choices: Object.entries(ROUTE_ACTIONS) },
      { key: "priority", option: "priority", kind: "number", label: "Priority", placeholder: "100", hint: "The lowest number wins, then the longest prefix." },
      value("action") === "reach" && { key: "qos_class", option: "class", label: "QoS class",
        choices: [["", "bulk"], ...["interactive", "reliable", "droppable"].map((qos): Choice => [qos, qos])] },
    ],
    plan: (input) => {
      const { body, words } = input.options();
      const cidr = input.text("cidr");
      return {
        effects: [`Traffic to ${cidr}: ${ROUTE_ACTIONS[input.text("action")]?.toLowerCase()}.`,
          "The policy replaces an existing policy for the same range, and applies to open connections immediately."],
        steps: [{ command: command("subnet route", [operand(n), cidr], words), request: ["POST", at("vpn-connections", n.id, "/routes"), { cidr, ...body }] }],
        did: `added a route policy to ${name}`, about: n.name,
      };
    },
  }),
});

export const removeRoutePolicy = (n: Network, cidr: string): Act => act("vpn.unroute", "cluster_admin", {
  verb: "Remove",
  title: `Remove the route policy for ${cidr}`,
  effects: ["The remaining policies apply to these addresses. Addresses that match no policy are allowed."],
  command: command("subnet route", [operand(n), cidr], ["--action", "none"]),
  ask: ["POST", at("vpn-connections", n.id, "/routes/remove")], body: { cidr },
  about: n.name, did: `removed the route policy for ${cidr}`,
});

export const disableSubnet = (n: Network, name: string): Act => act("vpn.disable", "cluster_admin", {
  verb: "Disable",
  title: `Disable ${name}`,
  effects: [`No traffic is routed to ${prefixes(n)} until you enable the subnet.`, "The grants and route policies are kept."],
  command: command("subnet set", [operand(n)], ["--enabled", "off"]),
  ask: ["POST", at("vpn-connections", n.id, "/disable")],
  about: n.name, did: `disabled ${name}`, danger: true,
});

export const deleteSubnet = (n: Network, name: string): Act => act("vpn.delete", "cluster_admin", {
  verb: "Delete",
  title: `Delete ${name}`,
  effects: ["The open connections to the subnet close.", "The subnet's grants and route policies are deleted."],
  command: command("subnet delete", [operand(n)]),
  ask: ["DELETE", at("vpn-connections", n.id)],
  about: n.name, did: `deleted ${name}`, danger: true,
});
