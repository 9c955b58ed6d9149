/**
 * Reads a protocol file and the files that it imports, and turns each into the body of a function.
 * Robot processes receive the result from their host, so they load no parser, and editing a file does
 * not affect a running job.
 *
 * @module
 */
import { hash } from "node:crypto";
import { readFileSync, realpathSync } from "node:fs";
import { dirname, join, posix } from "node:path";
import { stripTypes } from "../../lib/platform/import_default.ts";
import { decodeText } from "../../lib/platform/read_input.ts";
import { UserError } from "../../lib/platform/user_error.ts";
import { importedName, type ImportedSource, type ProtocolSource } from "./compile.ts";
import {
  describeLoadError,
  ProtocolLoadError,
  type ResolvedImport,
  translateFile,
} from "./file_syntax.ts";

const READ_PROBLEMS: Record<string, string> = {
  ENOENT: "no such file",
  ENOTDIR: "no such file",
  EACCES: "permission denied",
  EISDIR: "is a directory",
};

/**
 * Reads a protocol that is written in TypeScript or JavaScript, without running it.
 *
 * @throws UserError (exit code 2) if one of its files is unreadable or malformed, or has an import
 *   that is not allowed.
 */
export function readProtocolFile(path: string): ProtocolSource {
  try {
    return new ProtocolReader(path).read();
  } catch (error) {
    throw new UserError(`cannot load the protocol ${path}: ${describeLoadError(error, path)}`, 2);
  }
}

class ProtocolReader {
  readonly #name: string;
  readonly #imports: ImportedSource[] = [];
  /** The hash of each file, in the order of reading. Paths are left out, so that files can move. */
  readonly #hashes: string[] = [];
  /** Maps the real path of each file to its exports, or to `undefined` until it has been translated. */
  readonly #loaded = new Map<string, ResolvedImport | undefined>();

  constructor(name: string) {
    this.#name = name;
  }

  read(): ProtocolSource {
    const name = this.#name;
    const { code } = this.#translate(this.#readText(name), name, undefined);
    if (this.#imports.length === 0) return { name, sha256: this.#hashes[0]!, code };
    return { name, sha256: hash("sha256", this.#hashes.join()), code, imports: this.#imports };
  }

  #readText(file: string): string {
    // Git may check out the same file with other line endings on a Windows host.
    const text = decodeText(accessFile(() => readFileSync(file))).replaceAll("\r\n", "\n");
    this.#hashes.push(hash("sha256", text));
    return text;
  }

  /** @param path The file's path from the main file's directory, unless it is the main file. */
  #translate(text: string, file: string, path: string | undefined) {
    return translateFile({
      name: file,
      text,
      javaScript: /\.m?js$/.test(file) ? text : stripTypes(text),
      isMain: path === undefined,
      resolve: (specifier) => {
        // As in Node.js, an import starts from the target of a symbolic link.
        const importer = realpathSync.native(file);
        this.#loaded.set(importer, undefined);
        const target = join(dirname(importer), specifier);
        return this.#import(target, posix.join(posix.dirname(path ?? "."), specifier));
      },
    });
  }

  #import(target: string, path: string): ResolvedImport {
    if (!/\.(m?[jt]s|json)$/.test(target))
      throw new Error("the path must end in .ts, .mts, .js, .mjs or .json");
    const file = accessFile(() => realpathSync.native(target));
    if (!this.#loaded.has(file)) this.#loaded.set(file, this.#load(file, path));
    const loaded = this.#loaded.get(file);
    if (loaded !== undefined) return loaded;
    throw new Error("the imports form a cycle; move what the files share into another file");
  }

  #load(file: string, path: string): ResolvedImport {
    const text = this.#readText(file);
    const name = importedName(this.#name, path);
    try {
      if (file.endsWith(".json")) {
        checkJson(text);
        const exports = new Map([["default", { origin: file, isLive: false }]]);
        return { index: this.#imports.push({ path, json: text }) - 1, exports };
      }
      const { code, exports } = this.#translate(text, file, path);
      return { index: this.#imports.push({ path, code }) - 1, exports };
    } catch (error) {
      throw new ProtocolLoadError(describeLoadError(error, name));
    }
  }
}

function accessFile<T>(operation: () => T): T {
  try {
    return operation();
  } catch (error) {
    const { code = "", message } = error as NodeJS.ErrnoException;
    throw new Error(READ_PROBLEMS[code] ?? message, { cause: error });
  }
}

/** @throws Error with the line of the first mistake. */
function checkJson(text: string): void {
  const problem = jsonProblem(text);
  if (problem === undefined) return;
  let position = Number(/ at position (\d+)/.exec(problem)?.[1] ?? text.trimEnd().length);
  // V8 gives no position for an unexpected token, so find the shortest prefix that contains it.
  const hasToken = (length: number): boolean =>
    jsonProblem(text.slice(0, length))?.startsWith("Unexpected token") === true;
  for (let low = hasToken(position) ? 0 : position; low < position;) {
    const middle = Math.floor((low + position) / 2);
    if (hasToken(middle + 1)) position = middle;
    else low = middle + 1;
  }
  const reason = problem.replace(/( in JSON)? at position .*|, (\.\.\.)?".*/s, "");
  const line = text.slice(0, position).split("\n").length;
  throw Object.assign(new Error(`invalid JSON: ${reason}`), { loc: { line } });
}

function jsonProblem(text: string): string | undefined {
  try {
    JSON.parse(text);
    return undefined;
  } catch (error) {
    return (error as Error).message;
  }
}
