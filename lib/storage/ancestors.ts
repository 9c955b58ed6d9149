/**
 * Helpers for making a new directory durable. All ancestors are synced, because a process that was
 * killed earlier may have created some of them without syncing.
 *
 * @module
 */
import { dirname } from "node:path";
import { type FileSystem, hasErrorCode } from "../platform/file_system.ts";

/** Makes the name of a file or directory durable, and the names of all directories above it. */
export async function syncAncestors(fileSystem: FileSystem, path: string): Promise<void> {
  for (const ancestor of ancestorsOf(path))
    await fileSystem.syncDirectory(ancestor).catch(ignoreUnsyncable);
}

/** Yields the directories above `path`, nearest first. */
export function* ancestorsOf(path: string): Generator<string, void> {
  for (let child = path; dirname(child) !== child; child = dirname(child)) yield dirname(child);
}

/** Rethrows `error` unless it means that an ancestor is unreadable or does not support fsync. */
export function ignoreUnsyncable(error: unknown): void {
  if (!hasErrorCode(error, "EACCES", "EPERM", "EROFS", "EINVAL", "ENOTSUP")) throw error;
}
