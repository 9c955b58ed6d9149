/**
 * Stores a run's topology. Every process derives a generated graph from the seed. An edge list has
 * its own key, and only its digest is in the configuration.
 *
 * @module
 */
import { sha256 } from "../../lib/storage/write_atomically.ts";
import {
  buildGraph,
  type FileTopology,
  type Graph,
  type TopologyChoice,
} from "../../lib/gossip/topology.ts";
import type { PieceTransferOptions } from "./piece_store.ts";
import type { RunConfig, StoredTopology } from "./run_config.ts";
import type { RunStore } from "./run_store.ts";

/** Returns the part of a topology that belongs in the run's configuration. */
export function toStoredTopology(choice: TopologyChoice | undefined): StoredTopology | undefined {
  if (choice?.name !== "file") return choice;
  const { edges, latenciesMs: _, ...rest } = choice;
  return { ...rest, sha256: sha256(encodeEdges(choice)), edgeCount: edges.length / 2 };
}

/** Uploads the edge list, if the topology has one. */
export async function writeEdges(
  store: RunStore,
  choice: TopologyChoice | undefined,
  options?: PieceTransferOptions,
): Promise<void> {
  if (choice?.name !== "file") return;
  await store.topology.write(new Map([["edges", encodeEdges(choice)]]), options);
}

/**
 * Returns a run's graph, or `undefined` for the complete graph.
 *
 * @throws Error if Redis does not have the edge list, as may be the case while the run is `dealing`.
 */
export async function readGraph(
  store: RunStore,
  { topology, robots, seed }: RunConfig,
  options?: PieceTransferOptions,
): Promise<Graph | undefined> {
  if (topology?.name !== "file") return buildGraph(topology, robots, seed);
  const bytes = (await store.topology.read(["edges"], options)).get("edges");
  if (bytes === undefined || sha256(bytes) !== topology.sha256)
    throw new Error("cannot load the edge list: the data in Redis is missing or invalid");
  const list = JSON.parse(bytes.toString()) as number[] | { edges: number[] };
  return buildGraph(
    { ...topology, ...(Array.isArray(list) ? { edges: list } : list) },
    robots,
    seed,
  );
}

function encodeEdges({ edges, latenciesMs }: FileTopology): Buffer {
  return Buffer.from(JSON.stringify(latenciesMs ? { edges, latenciesMs } : edges));
}
