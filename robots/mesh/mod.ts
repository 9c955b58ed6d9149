/**
 * Peer-to-peer replicated state for Node programs, over UDP or a custom transport. Start with
 * {@linkcode Mesh.open}.
 *
 * @module
 */
export { Mesh } from "./mesh.ts";
export type {
  MeshEvents,
  MeshPeer,
  MeshStatus,
  PeerEvent,
  ProbePayloadEvent,
} from "./mesh_status.ts";
export { type HearsayEvent, MeshObserver, type MeshObserverOptions } from "./mesh_observer.ts";
export type { Change, LogEntry, MeshLog, MeshMap, MeshSet } from "./collections.ts";
export type { ClusterSecret, Keyring, MeshTransport, RetryOptions } from "./mesh_transport.ts";
export type { MemberEventKind } from "./membership.ts";
export type { MergedMap, MergeRule, MeshCounter } from "./merged_map.ts";
export type { MeshOptions } from "./mesh_options.ts";
export type { MemberStatus } from "./member.ts";
export type { Merge } from "./contributions.ts";
export type { Json, Value, MeshInput } from "./values.ts";
export { MeshClosedError, NameConflictError } from "./errors.ts";
export { InvalidTypeError, InvalidValueError } from "../errors.ts";
export {
  StorageCorruptError,
  StorageLockedError,
  StorageUnavailableError,
} from "../storage/errors.ts";
export { KeyRequiredError } from "../transport/datagrams/datagram_transport.ts";
