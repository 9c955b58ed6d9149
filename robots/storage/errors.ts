/**
 * Errors thrown by the storage layer. Identify them by class or by `code`. They extend `UserError`,
 * so the CLI prints them as one line without a stack trace.
 *
 * @module
 */
import { UserError } from "../platform/user_error.ts";

/**
 * Thrown when a journal file is corrupt or has an unexpected format. The stored records are not
 * modified.
 */
export class StorageCorruptError extends UserError {
  override readonly name = "StorageCorruptError";
  /** Stable identifier of this error. */
  readonly code = "ERR_STORAGE_CORRUPT";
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
}
