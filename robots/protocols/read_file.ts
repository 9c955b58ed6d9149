/**
 * Reads a protocol file and turns it into the body of a function. Robot processes receive the result
 * from their host, so they load no parser, and editing the file does not affect a running job.
 *
 * @module
 */
import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { stripTypes } from "../../lib/platform/import_default.ts";
import { UserError } from "../../lib/platform/user_error.ts";
import type { ProtocolSource } from "./compile.ts";
import { describeLoadError, toFunctionBody } from "./file_syntax.ts";
import { decodeText } from "../../lib/platform/read_input.ts";

const READ_PROBLEMS: Record<string, string> = {
  ENOENT: "no such file",
  EACCES: "permission denied",
  EISDIR: "is a directory",
};

/**
 * Reads a protocol that is written in TypeScript or JavaScript, without running it.
 *
 * @throws UserError (exit code 2) if the file is unreadable, malformed, or imports more than types.
 */
export function readProtocolFile(path: string): ProtocolSource {
  try {
    // Git may check out the same file with other line endings on a Windows host.
    const text = decodeText(readFileSync(path)).replaceAll("\r\n", "\n");
    const sha256 = createHash("sha256").update(text).digest("hex");
    const script = /\.m?js$/.test(path) ? text : stripTypes(text);
    return { name: path, sha256, code: toFunctionBody(script) };
  } catch (error) {
    const { code = "" } = error as NodeJS.ErrnoException;
    const problem = READ_PROBLEMS[code] ?? describeLoadError(error, path);
    throw new UserError(`cannot load the protocol ${path}: ${problem}`, 2);
  }
}
