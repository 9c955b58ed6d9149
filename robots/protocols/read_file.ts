/**
 * Reads a protocol file and the files that it imports, and turns each into the body of a function.
 * Robot processes receive the result from their host, so they load no parser, and editing a file does
 * not affect a running job.
 *
 * One hash covers all of the files. Cycles are refused, so that an import can be a constant unless
 * its file assigns to it.
 *
 * @module
 */
import { hash } from "node:crypto";
import { existsSync, realpathSync, statSync } from "node:fs";
import { dirname, join, posix, relative } from "node:path";
import { stripTypes } from "../../lib/platform/import_default.ts";
import { MIB, readText } from "../../lib/platform/read_input.ts";
import { usageError, UserError } from "../../lib/platform/user_error.ts";
import { importedName, loadJson, type ImportedSource, type ProtocolSource } from "./compile.ts";
import {
  describeLoadError,
  ProtocolLoadError,
  type ResolvedImport,
  Translation,
} from "./file_syntax.ts";
import { shareClasses } from "./shared_classes.ts";

/** Every process parses the JSON as it starts, which takes about a second and 300 MB at this size. */
const TOTAL_MIB_MAX = 32;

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
    if (error instanceof UserError) throw error;
    throw usageError(`cannot load the protocol ${path}: ${describeLoadError(error, path).text}`);
  }
}

class ProtocolReader {
  readonly #name: string;
  readonly #imports: (ImportedSource | { path: string; file: Translation })[] = [];
  /** The hash of each file, in the order of reading. Paths are left out, so that files can move. */
  readonly #hashes: string[] = [];
  /** Maps the real path of each file to its exports, or to `undefined` until it has been translated. */
  readonly #loaded = new Map<string, ResolvedImport | undefined>();
  #totalBytes = 0;

  constructor(name: string) {
    this.#name = name;
  }

  read(): ProtocolSource {
    const name = this.#name;
    const main = this.#translate(this.#readText(name), name, undefined);
    shareClasses([main, ...this.#imports.flatMap((each) => ("file" in each ? each.file : []))]);
    const imports = this.#imports.map((each) =>
      "file" in each ? { path: each.path, code: each.file.toFunctionBody() } : each,
    );
    const sha256 = imports.length === 0 ? this.#hashes[0]! : hash("sha256", this.#hashes.join());
    return { name, sha256, code: main.toFunctionBody(), imports };
  }

  #readText(file: string): string {
    const written = readText(file, "protocol file", TOTAL_MIB_MAX * MIB);
    if ((this.#totalBytes += Buffer.byteLength(written)) > TOTAL_MIB_MAX * MIB)
      throw new Error(`a protocol's files may have at most ${TOTAL_MIB_MAX} MiB together`);
    // Git may check out the same file with other line endings on a Windows host.
    const text = written.replaceAll("\r\n", "\n");
    this.#hashes.push(hash("sha256", text));
    return text;
  }

  /** @param path The file's path from the main file's directory, unless it is the main file. */
  #translate(text: string, file: string, path: string | undefined) {
    return new Translation({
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
    if (statSync(target, { throwIfNoEntry: false }) === undefined)
      throw new Error(
        process.env["HEARSAY_COMPOSE_PROJECT"] === undefined
          ? "no such file"
          : "the container has no such file; set HEARSAY_PROTOCOL_DIR to a directory with all files",
      );
    const file = realpathSync.native(target);
    if (!this.#loaded.has(file)) this.#loaded.set(file, this.#load(file, path));
    const loaded = this.#loaded.get(file);
    if (loaded !== undefined) return loaded;
    throw new Error("the imports form a cycle; move what the files share into another file");
  }

  #load(file: string, writtenPath: string): ResolvedImport {
    const text = this.#readText(file);
    // Behind a symbolic link, the path that the imports spell out may lead to another file, or to none.
    const writtenName = importedName(this.#name, writtenPath);
    const isSameFile = existsSync(writtenName) && realpathSync.native(writtenName) === file;
    const path = isSameFile ? writtenPath : relative(dirname(this.#name), file);
    const name = importedName(this.#name, path);
    try {
      if (file.endsWith(".json")) {
        const json = checkJson(path, text);
        const exports = new Map([["default", { origin: file, isLive: false }]]);
        return { index: this.#imports.push({ path, json }) - 1, exports };
      }
      const translation = this.#translate(text, file, path);
      return {
        index: this.#imports.push({ path, file: translation }) - 1,
        exports: translation.exports,
      };
    } catch (error) {
      throw new ProtocolLoadError(describeLoadError(error, name).text);
    }
  }
}

/**
 * Returns the text, as the one string that all readings of it share.
 *
 * @throws Error with the line of the first mistake.
 */
function checkJson(path: string, text: string): string {
  try {
    return loadJson(path, text).text;
  } catch (error) {
    throw locateJsonError(text, (error as Error).message);
  }
}

function locateJsonError(text: string, problem: string): Error {
  let position = Number(/ at position (\d+)/.exec(problem)?.[1] ?? text.trimEnd().length);
  // V8 gives no position for an unexpected token, so find the shortest prefix that contains it.
  const hasToken = (length: number): boolean => hasUnexpectedToken(text.slice(0, length));
  for (let low = hasToken(position) ? 0 : position; low < position;) {
    const middle = Math.floor((low + position) / 2);
    if (hasToken(middle + 1)) position = middle;
    else low = middle + 1;
  }
  const reason = problem.replace(/( in JSON)? at position .*|, (\.\.\.)?".*/s, "");
  const line = text.slice(0, position).split("\n").length;
  return Object.assign(new Error(`invalid JSON: ${reason}`), { loc: { line } });
}

function hasUnexpectedToken(text: string): boolean {
  try {
    JSON.parse(text);
    return false;
  } catch (error) {
    return (error as Error).message.startsWith("Unexpected token");
  }
}
