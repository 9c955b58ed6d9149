/**
 * A kit for experiments with conflict-free replicated data types (CRDTs). It combines a data type,
 * a reconciliation strategy, a transport and injected faults; see docs/mesh/examples.md. To
 * share state in an application, use the mesh, which `hearsay` exports.
 *
 * @example
 * ```ts
 * import { GSet, MemoryNetwork, replicate } from "./mod.ts";
 * const network = new MemoryNetwork();
 * const local = new GSet();
 * const remote = new GSet();
 * const a = replicate(local, network.transport("a"), ["b"]);
 * const b = replicate(remote, network.transport("b"), ["a"], {
 *   async changed() {
 *     console.log([...remote.elements()]); // [ 'hello' ]
 *     await Promise.all([a.stop(), b.stop()]);
 *   },
 * });
 * local.add("hello");
 * ```
 *
 * @module
 */
export { GCounter } from "./types/g_counter.ts";
export { GSet } from "./types/g_set.ts";
export { LwwMap } from "./types/lww_map.ts";
export { LwwRegister } from "./types/lww_register.ts";
export { PnCounter } from "./types/pn_counter.ts";
export { TxnRegister } from "./types/txn_register.ts";
export { encodeState, joinState } from "./types/entries.ts";
export type { Gossip } from "./gossip/gossip.ts";
export { replicate, type ReplicateOptions } from "./gossip/replicate.ts";
export { MemoryNetwork } from "../lib/transport/memory_network.ts";
export { type Transport, TransportClosedError } from "../lib/transport/transport.ts";
export { FaultyTransport } from "../lib/faults/faulty_transport.ts";
export type { FaultPlan } from "../lib/faults/plan.ts";
export { InvalidTypeError, InvalidValueError } from "../lib/errors.ts";
