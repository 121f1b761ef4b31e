/** The response of GET /v1/cluster/summary. */
import type { Cluster, Load, Peer } from "./types";

export interface NodeGroup {
  name: string | null;
  nodes: number;
  healthy: number;
}

export interface ClusterSummary {
  cluster: Cluster;
  live: boolean;
  voters: { name: string; leader: boolean; in_contact: boolean | null }[];
  load: (Load & { nodes_reporting: number; busiest_node: string | null; busiest_cpu_percent: number | null }) | null;
  nodes_by_region: NodeGroup[];
  nodes_by_version: NodeGroup[];
  resources_by_protocol: { name: string; resources: number }[];
  open_sessions: number;
  peers: Peer[];
  capacity: { name: string; used: number; limit: number }[];
  workloads: { name: string; desired: string; places: string[]; running: number | null; assigned: number | null;
    degraded: number | null }[];
}
