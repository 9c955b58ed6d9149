/**
 * Mesh errors. Match on the class or on `code`; messages may change between releases.
 *
 * @module
 */

/** The mesh was closed before an operation could complete. */
export class MeshClosedError extends Error {
  override readonly name = "MeshClosedError";
  /** Stable identifier of this error. */
  readonly code = "ERR_MESH_CLOSED";

  /** @param operation The operation that failed, such as `write`. */
  constructor(operation: string) {
    super(`cannot ${operation}: the mesh is closed`);
  }
}

/** A node left the mesh because another node has its ID. Emitted with the `nameConflict` event. */
export class NameConflictError extends Error {
  override readonly name = "NameConflictError";
  /** Stable identifier of this error. */
  readonly code = "ERR_NAME_CONFLICT";

  /** @param id The node ID that is already in use. */
  constructor(id: string) {
    super(`cannot join the mesh: another node is named ${id}`);
  }
}
