/**
 * Conflict-free replicated data types (CRDTs) and the gossip engine that synchronizes them, with
 * pluggable transports, five reconciliation strategies and fault injection.
 *
 * @example
 * ```ts
 * import { GSet, MemoryNetwork, replicate } from "./mod.ts";
 * const network = new MemoryNetwork();
 * const [local, remote] = [new GSet(), new GSet()];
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
 * The engine is deterministic: the caller supplies time, randomness and messages, and handles its effects.
 *
 * @example
 * ```ts
 * import { emptyDraft, GSet, Robot, robotId, Roster, seededRandom, StateReplica } from "./mod.ts";
 * const id = robotId("r1");
 * const replica = new StateReplica(new GSet(), { strategy: "auto" });
 * const robot = new Robot({ id, generation: 1, replica, quietMs: 1000, nowMs: 0 });
 * robot.setPeers(new Roster([id, robotId("r2")]));
 * robot.tick(100, seededRandom("7"), {
 *   draft: emptyDraft(),
 *   send(to, message) {
 *     console.log(to, message.seq); // r2 1
 *   },
 *   event: () => {},
 *   done: () => {},
 * });
 * ```
 *
 * @module
 */
export { Bitset } from "../robots/secret/bitset.ts";
export {
  type Entries,
  encodeState,
  type JoinOutcome,
  joinState,
  stateDigest,
} from "./types/entries.ts";
export { GCounter } from "./types/g_counter.ts";
export { GSet } from "./types/g_set.ts";
export {
  compareStamps,
  HybridLogicalClock,
  type HlcTimestamp,
} from "../lib/hybrid_logical_clock.ts";
export { LwwMap } from "./types/lww_map.ts";
export { LwwRegister } from "./types/lww_register.ts";
export { PnCounter } from "./types/pn_counter.ts";
export { TxnRegister } from "./types/txn_register.ts";
export { WriteOnceMap } from "../robots/secret/write_once_map.ts";
export { type MessageId, messageId, type Origin, type RobotId, robotId } from "../lib/ids.ts";
export { emptyDraft, type GossipMessage as Message } from "../robots/engine/message.ts";
export { hash32, KeyedRandom, type Random, seededRandom } from "../lib/random.ts";
export {
  InvariantViolation,
  type MergeOutcome,
  type Progress,
  type Replica,
  type ReplicaCodec,
} from "../robots/engine/replica.ts";
export type { PeerRange } from "../robots/engine/peer_blocks.ts";
export { type Effects, type Exchange, Robot, type RobotEvent } from "../robots/engine/robot.ts";
export { Roster } from "../robots/engine/roster.ts";
export { SYNC_CODEC, StateReplica } from "./gossip/state_replica.ts";
export { FaultyTransport, type Timers } from "../lib/faults/faulty_transport.ts";
export type { FaultPlan, Rule } from "../lib/faults/plan.ts";
export type { Gossip, GossipOptions } from "./gossip/gossip.ts";
export { replicate, type ReplicateOptions } from "./gossip/replicate.ts";
export type { StrategyChoice } from "./reconcile/choose.ts";
export { type SyncOptions, SyncSessions } from "./reconcile/sync_sessions.ts";
export { Reconcilable } from "./reconcile/reconcilable.ts";
export { STRATEGY_NAMES, type StrategyName } from "./reconcile/strategy.ts";
export { Driver } from "../robots/engine/driver.ts";
export { decodeMessage, encodeMessage } from "../robots/engine/envelope.ts";
export { EventBuffer, type HearsayEvent } from "../lib/events.ts";
export { secretCodec } from "../robots/secret/codec.ts";
export { SecretReplica } from "../robots/secret/secret_replica.ts";
export { MemoryNetwork } from "../lib/transport/memory_network.ts";
export {
  MESSAGE_BYTES_MAX,
  type Transport,
  TransportClosedError,
  type TransportHandlers,
} from "../lib/transport/transport.ts";
export { InvalidTypeError, InvalidValueError } from "../lib/errors.ts";
