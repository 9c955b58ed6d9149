/**
 * Errors thrown by the storage layer. Identify them by class or by `code`. They extend `UserError`,
 * so the CLI prints them as one line without a stack trace.
 *
 * @module
 */
import { UserError } from "../platform/user_error.ts";

/**
 * Thrown when synced data is corrupt or truncated. The file is not modified. To recover, move it
 * aside and restart, so that the node resyncs from its peers. If none is running, that can lose
 * writes and undo deletes.
 */
export class StorageCorruptError extends UserError {
  override readonly name = "StorageCorruptError";
  /** Stable identifier of this error. */
  readonly code = "ERR_STORAGE_CORRUPT";
  /** The directory is unusable input. */
  override readonly exitCode = 2;
}

/**
 * Thrown when the data directory is already in use by another node, whether in this process or a
 * different one.
 */
export class StorageLockedError extends UserError {
  override readonly name = "StorageLockedError";
  /** Stable identifier of this error. */
  readonly code = "ERR_STORAGE_LOCKED";
}

/** Thrown when the data directory cannot be created, read or written. */
export class StorageUnavailableError extends UserError {
  override readonly name = "StorageUnavailableError";
  /** Stable identifier of this error. */
  readonly code = "ERR_STORAGE_UNAVAILABLE";
  /** The directory is unusable input. */
  override readonly exitCode = 2;
}

/** Thrown when a file has a format version that this release cannot read. It is not modified. */
export class StorageVersionError extends UserError {
  override readonly name = "StorageVersionError";
  /** Stable identifier of this error. */
  readonly code = "ERR_STORAGE_VERSION";
  /** The directory is unusable input. */
  override readonly exitCode = 2;
}
