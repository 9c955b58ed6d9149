/**
 * Peer-to-peer replicated state for Node programs, over UDP or a custom transport. Start with
 * {@linkcode Mesh.open}.
 *
 * @module
 */
export { Mesh } from "./node/mesh.ts";
export type {
  MeshEvents,
  MeshPeer,
  MeshStatus,
  PeerEvent,
  ProbePayloadEvent,
} from "./node/mesh_status.ts";
export {
  type ObservedEvent,
  MeshObserver,
  type MeshObserverOptions,
} from "./node/mesh_observer.ts";
export type {
  AppendOptions,
  LogEntriesOptions,
  LogEntry,
  MeshLog,
  TrimOptions,
} from "./collections/mesh_log.ts";
export type {
  Change,
  EntriesOptions,
  MapTrimOptions,
  MeshMap,
  SetOptions,
  TouchOptions,
  Sibling,
} from "./collections/mesh_map.ts";
export type { MeshSet } from "./collections/mesh_set.ts";
export type { Backlog } from "./replication/backpressure.ts";
export type { JoinState } from "./replication/join_state.ts";
export type { StorageStatus } from "./collections/mesh_store.ts";
export type { DrainResult } from "./replication/handoff.ts";
export type { ReplicatedResult } from "./replication/confirmations.ts";
export type { ReadGroup, ReadGroupOptions } from "./node/read_group.ts";
export type { WaitOptions } from "./node/pending_operations.ts";
export type {
  ClusterSecret,
  Keyring,
  MeshLogger,
  MeshTransport,
  RetryOptions,
} from "./transport/mesh_transport.ts";
export type { MemberEventKind } from "./membership/membership.ts";
export type {
  AddOptions,
  Merge,
  MergedMap,
  MergeRule,
  MeshCounter,
} from "./collections/merged_map.ts";
export type { MeshMessage } from "./messaging/messenger.ts";
export type { DroppedRecipient, SendResult } from "./messaging/sender.ts";
export type { MeshOptions } from "./node/mesh_options.ts";
export { formatMeshMetrics, type MeshMetrics } from "./monitoring/metrics.ts";
export type { NodeSample } from "./monitoring/node_sample.ts";
export type { Member, MemberStatus } from "./membership/member.ts";
export type { InputOf, Json, JsonInput, Value, MeshInput } from "./base/values.ts";
export { valueSizeBytes } from "./base/values.ts";
export { DEFAULT_CLUSTER } from "./transport/datagrams/handshake_options.ts";
export type { MeshFaultPlan, MeshFaultRule } from "../lib/faults/mesh_plan.ts";
export type { Platform } from "../lib/platform/platform.ts";
export type { SendErrors } from "./discovery/diagnostics.ts";
export type { SeedError, SeedStatus } from "./discovery/seed_status.ts";
export {
  HandoffError,
  JoinError,
  MergeRuleConflictError,
  MeshClosedError,
  NameConflictError,
  NoPeerError,
} from "./base/errors.ts";
export { InvalidTypeError, InvalidValueError } from "../lib/errors.ts";
export {
  StorageCorruptError,
  StorageLockedError,
  StorageUnavailableError,
  StorageVersionError,
} from "../lib/storage/errors.ts";
export { KeyRequiredError, UserKeyError } from "./transport/datagrams/initial_keys.ts";
