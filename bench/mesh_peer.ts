/**
 * Child process that runs one node of the mesh benchmark.
 *
 * @module
 */
import { randomBytes } from "node:crypto";
import { monotonicNowMs } from "../robots/platform/clock.ts";
import { sleep } from "../robots/platform/deadline.ts";
import { MESH_CONTENDERS, type MeshContenderName } from "./mesh_contender.ts";
import { type NodeSettings, type BenchNode, InstrumentedNetwork } from "./mesh_node.ts";
import { serve } from "./peer.ts";

export interface Writes {
  /** Index of the first key. */
  readonly first: number;
  readonly count: number;
  readonly valueBytes: number;
  /** Delay between writes, or 0 for no delay. */
  readonly everyMs: number;
}

export type MeshRequest =
  | ({
      readonly do: "open";
      readonly name: MeshContenderName;
      readonly loss: number;
    } & NodeSettings)
  | ({ readonly do: "write" } & Writes)
  /** Starts recording the arrival times of the first `count` keys. */
  | { readonly do: "watch"; readonly count: number }
  /** Sets the target node and key counts for `wait`. The node count includes this node. */
  | { readonly do: "expect"; readonly nodes: number; readonly keys: number }
  | { readonly do: "wait" }
  | { readonly do: "partition"; readonly from: readonly string[] }
  | { readonly do: "meter" };

/**
 * Reply to the parent process. All timestamps are in milliseconds and come from a clock shared by
 * all processes on the machine.
 */
export interface MeshReply {
  readonly address?: string;
  /** Time at which each key was written or received. */
  readonly timesMs?: readonly number[];
  /** Time at which the expected number of nodes was reached. */
  readonly nodesAtMs?: number;
  /** Time at which the expected number of keys was reached. */
  readonly keysAtMs?: number;
  readonly sentBytes?: number;
}

/** Condition that must be met before a `wait` request completes. */
interface Expectation extends PromiseWithResolvers<MeshReply> {
  readonly nodes: number;
  readonly keys: number;
  nodesAtMs?: number;
  keysAtMs?: number;
}

/**
 * Number of writes per batch. The writer yields to the event loop between batches so that
 * replication can proceed.
 */
const WRITES_PER_BATCH = 100;

const wire = new InstrumentedNetwork();
const arrivedMs: number[] = [];
let watched = 0;
let expected: Expectation | undefined;
let node: BenchNode | undefined;

serve(async (request: MeshRequest): Promise<MeshReply> => {
  switch (request.do) {
    case "open":
      wire.loss = request.loss;
      node = await MESH_CONTENDERS[request.name](request, wire, checkProgress);
      return { address: node.address };
    case "write":
      return { timesMs: await write(request) };
    case "watch":
      watched = request.count;
      return {};
    case "expect":
      expected = { ...Promise.withResolvers(), nodes: request.nodes, keys: request.keys };
      checkProgress();
      return {};
    case "wait":
      return expected!.promise;
    case "partition":
      wire.blocked = new Set(request.from);
      return {};
    default:
      return { sentBytes: wire.sentBytes, timesMs: arrivedMs };
  }
});

function keyOf(number: number): string {
  return `key ${number}`;
}

async function write({ first, count, valueBytes, everyMs }: Writes): Promise<number[]> {
  const timesMs: number[] = [];
  for (let i = 0; i < count; i++) {
    const value = randomBytes(Math.ceil(valueBytes / 2)).toString("hex");
    timesMs.push(monotonicNowMs());
    node!.set(keyOf(first + i), value);
    if (everyMs > 0) await sleep(everyMs);
    else if (i % WRITES_PER_BATCH === 0) await new Promise(setImmediate);
  }
  checkProgress();
  return timesMs;
}

/**
 * Records the arrival times of new keys and completes the pending `wait` request if its condition
 * is met.
 */
function checkProgress(): void {
  // Change events can fire while the node is still opening.
  if (node === undefined) return;
  const nowMs = monotonicNowMs();
  for (let number = 0; number < watched; number++) {
    if (arrivedMs[number] === undefined && node.has(keyOf(number))) arrivedMs[number] = nowMs;
  }
  if (expected === undefined) return;
  if (node.hasPeers(expected.nodes - 1)) expected.nodesAtMs ??= nowMs;
  if (node.size >= expected.keys) expected.keysAtMs ??= nowMs;
  const { nodesAtMs, keysAtMs } = expected;
  if (nodesAtMs !== undefined && keysAtMs !== undefined) expected.resolve({ nodesAtMs, keysAtMs });
}
