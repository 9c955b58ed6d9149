/**
 * Writes the files that commands produce, such as reports.
 *
 * @module
 */
import { randomUUID } from "node:crypto";
import { closeSync, lstatSync, openSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { UserError } from "../platform/user_error.ts";

/**
 * Replaces a file only once its new text is complete. It is synchronous, so that no signal handler
 * can exit halfway. A link, a device or a pipe is written in place, as a rename would replace it.
 *
 * @param subject The file's name in an error.
 * @throws UserError if the file cannot be written.
 */
export function writeOutput(path: string, text: string | Iterable<string>, subject = path): void {
  let temporary: string | undefined;
  try {
    const existing = lstatSync(path, { throwIfNoEntry: false });
    if (existing?.isFile() ?? true) temporary = join(dirname(path), `.${randomUUID()}.tmp`);
    const file = openSync(temporary ?? path, "w", existing?.mode);
    try {
      for (const piece of typeof text === "string" ? [text] : text) writeFileSync(file, piece);
    } finally {
      closeSync(file);
    }
    if (temporary) renameSync(temporary, path);
  } catch (error) {
    if (temporary) rmSync(temporary, { force: true });
    // Node's message may name the temporary file, which means nothing to the user.
    const reason = (error as Error).message.replace(temporary ?? path, () => path);
    throw new UserError(`cannot write ${subject}: ${reason}`);
  }
}
