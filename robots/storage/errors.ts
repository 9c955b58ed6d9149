/**
 * Storage errors. Match on the class or on `code`. They extend `UserError`, so the CLI prints them
 * as one line without a stack trace.
 *
 * @module
 */
import { UserError } from "../platform/user_error.ts";

/** A journal file is corrupt or has an unexpected format. Its records are left in place. */
export class StorageCorruptError extends UserError {
  override readonly name = "StorageCorruptError";
  /** Stable identifier of this error. */
  readonly code = "ERR_STORAGE_CORRUPT";
}

/** The data directory is in use by another node, in this or another process. */
export class StorageLockedError extends UserError {
  override readonly name = "StorageLockedError";
  /** Stable identifier of this error. */
  readonly code = "ERR_STORAGE_LOCKED";
}

/** The data directory cannot be created, read or written. */
export class StorageUnavailableError extends UserError {
  override readonly name = "StorageUnavailableError";
  /** Stable identifier of this error. */
  readonly code = "ERR_STORAGE_UNAVAILABLE";
}
