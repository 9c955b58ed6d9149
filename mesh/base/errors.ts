/**
 * Errors thrown by the mesh. Identify them by class or by `code`, because their messages may change
 * between releases.
 *
 * @module
 */

/** Thrown when the mesh is closed before an operation completes. */
export class MeshClosedError extends Error {
  override readonly name = "MeshClosedError";
  /** Stable identifier of this error. */
  readonly code = "ERR_MESH_CLOSED";

  /** @param operation The operation that failed, such as `write`. */
  constructor(operation: string) {
    super(`cannot ${operation}: the mesh is closed`);
  }
}

/**
 * Thrown when `Mesh.join()` reaches no node. Also issued as a process warning when a node without a
 * logger cannot reach its seeds or a member.
 */
export class JoinError extends Error {
  override readonly name = "JoinError";
  /** Stable identifier of this error. */
  readonly code = "ERR_JOIN_FAILED";
}

/** Thrown by `Mesh.flush()` on a node that has neither a directory nor a peer that is staying. */
export class NoPeerError extends Error {
  override readonly name = "NoPeerError";
  /** Stable identifier of this error. */
  readonly code = "ERR_NO_PEER";

  constructor() {
    super("cannot flush: no peer is staying to keep a copy; set `dir` or start another node");
  }
}

/**
 * Thrown by `Mesh.close()` on a node without a directory if its peers have crashed or stalled before
 * they had its writes. Emitted with the `error` event if the node loses data for another reason.
 */
export class HandoffError extends Error {
  override readonly name = "HandoffError";
  /** Stable identifier of this error. */
  readonly code = "ERR_HANDOFF_FAILED";

  /** @param cause A clause about the writes. */
  constructor(cause: string) {
    super(`recent writes may be lost: ${cause}, and the node has no \`dir\``);
  }
}

/**
 * Emitted with the `nameConflict` event when a node leaves the mesh because another node has the
 * same ID.
 */
export class NameConflictError extends Error {
  override readonly name = "NameConflictError";
  /** Stable identifier of this error. */
  readonly code = "ERR_NAME_CONFLICT";

  /** @param id The node ID that is already in use. */
  constructor(id: string) {
    super(`cannot join the mesh: another node is named ${id}`);
  }
}

/**
 * Thrown when a node opens one map with two different merge rules. Emitted with the `error` event
 * when another node has written to the map with a different rule.
 */
export class MergeRuleConflictError extends Error {
  override readonly name = "MergeRuleConflictError";
  /** Stable identifier of this error. */
  readonly code = "ERR_MERGE_RULE_CONFLICT";
}
