/**
 * Applies source maps to the files of a simulated program, in stack traces and in a debugger. Node.js
 * does that only for the modules that it has loaded itself.
 *
 * @module
 */
import { createHash } from "node:crypto";
import fs from "node:fs";
import { SourceMap, type SourceMapPayload } from "node:module";
import { isAbsolute } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { decode, encode } from "@jridgewell/sourcemap-codec";
import type { Patches } from "./context.ts";
import type { TransformedModule } from "./module_transform.ts";
import { packageOf } from "./refusals.ts";

/** Matches the comment that links a file to its map. Only the last one counts. */
const MAP_COMMENT = /^\/\/# sourceMappingURL=(.+)$/gm;

/**
 * The map of each script, by the hash of its code. A path would be ambiguous, because the test may
 * have imported the same file through Node.js.
 */
const MAPS = new Map<string, SourceMap>();

/** Makes the stack of every error show the original positions of mapped scripts. */
export function patchStackTraces(patches: Patches): void {
  // oxlint-disable-next-line typescript/unbound-method
  const { prepareStackTrace } = Error;
  if (typeof prepareStackTrace !== "function") return;
  const value = (error: Error, sites: NodeJS.CallSite[]): unknown => {
    const stack: unknown = prepareStackTrace(error, sites);
    if (MAPS.size === 0 || typeof stack !== "string") return stack;
    const lines = stack.split("\n");
    const first = lines.length - sites.length;
    return lines.map((line, index) => mapFrame(sites[index - first]) ?? line).join("\n");
  };
  patches.define(Error, "prepareStackTrace", { value, writable: true });
}

/**
 * Returns `script` with an inline source map, or `undefined` if the file has no usable map. Installed
 * packages are not mapped, because they often lack their sources.
 *
 * @param script The JavaScript `code` of the file at `path`, below one added line and with `insertions`.
 */
export function withSourceMap(
  script: string,
  path: string,
  code: string,
  insertions: TransformedModule["insertions"],
): string | undefined {
  const link = packageOf(path) ? undefined : [...code.matchAll(MAP_COMMENT)].at(-1)?.[1];
  if (link === undefined) return undefined;
  try {
    const original = readMap(link, pathToFileURL(path));
    const map = { ...original, mappings: `;${shiftColumns(original.mappings, code, insertions)}` };
    const encoded = Buffer.from(JSON.stringify(map)).toString("base64");
    const mapped = `${script}\n//# sourceMappingURL=data:application/json;base64,${encoded}`;
    MAPS.set(createHash("sha256").update(mapped).digest("hex"), new SourceMap(map));
    return mapped;
  } catch {
    // As in Node.js, a missing or invalid map leaves the positions of the compiled file.
    return undefined;
  }
}

/** Reads a map from a file or a data URL, and turns its sources into absolute URLs. */
function readMap(link: string, file: URL): SourceMapPayload {
  const [, inline] = /^data:.*?;base64,(.*)/.exec(link) ?? [];
  const url = inline === undefined ? new URL(link, file) : file;
  const bytes = inline === undefined ? fs.readFileSync(url) : Buffer.from(inline, "base64");
  const map = JSON.parse(bytes.toString()) as SourceMapPayload;
  const root = map.sourceRoot ? map.sourceRoot.replace(/\/?$/, "/") : "";
  const sources = map.sources.map((source) =>
    String(isAbsolute(root + source) ? pathToFileURL(root + source) : new URL(root + source, url)),
  );
  return { ...map, sourceRoot: "", sources };
}

/** Moves the mappings past inserted code. That matters most where a compiler emits one long line. */
function shiftColumns(
  mappings: string,
  code: string,
  insertions: TransformedModule["insertions"],
): string {
  const lines = decode(mappings);
  let lineStart = 0;
  let next = 0;
  for (const segments of lines) {
    let shift = 0;
    for (const segment of segments) {
      for (; next < insertions.length && insertions[next]!.offset <= lineStart + segment[0]; next++)
        if (insertions[next]!.offset >= lineStart) shift += insertions[next]!.length;
      segment[0] += shift;
    }
    lineStart = code.indexOf("\n", lineStart) + 1;
  }
  return encode(lines);
}

function mapFrame(site: NodeJS.CallSite | undefined): string | undefined {
  const map = site && MAPS.get(site.getScriptHash());
  if (site === undefined || map === undefined) return undefined;
  const line = site.getLineNumber()!;
  const column = site.getColumnNumber()!;
  const entry = map.findEntry(line - 1, column - 1);
  if (!("originalSource" in entry) || !entry.originalSource) return undefined;
  const { originalSource: url, originalLine, originalColumn } = entry;
  const source = url.startsWith("file:///") ? fileURLToPath(url) : url;
  // oxlint-disable-next-line typescript/no-base-to-string
  return `    at ${String(site)}`.replace(
    `${site.getScriptNameOrSourceURL()}:${line}:${column}`,
    () => `${source}:${originalLine + 1}:${originalColumn + 1}`,
  );
}
