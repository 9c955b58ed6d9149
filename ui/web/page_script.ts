/**
 * Provides the browser script of a page as a single bundle.
 *
 * The npm package and the Docker image ship bundles prebuilt by `tools/bundle_pages.ts`. A source checkout
 * bundles on demand with rolldown, which is an optional dependency.
 *
 * @module
 */
import { randomUUID } from "node:crypto";
import { existsSync, globSync, readFileSync, statSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { join, sep } from "node:path";
import { fileURLToPath } from "node:url";
import { cacheDirectory, PACKAGE_ROOT } from "../../lib/platform/paths.ts";
import { sha256, writeAtomically } from "../../lib/storage/write_atomically.ts";

const scripts = new Map<string, Promise<string>>();

/**
 * Returns the bundled script for an entry module, using the prebuilt bundle if there is one. The
 * result is cached until the process exits.
 */
export function loadPageScript(entry: URL): Promise<string> {
  return scripts.getOrInsertComputed(fileURLToPath(entry), (path) => {
    const prebuilt = prebuiltPath(path);
    return existsSync(prebuilt) ? readFile(prebuilt, "utf8") : cachedScript(path);
  });
}

/** Bundles an entry module, unless the cache directory has a bundle of the same sources. */
async function cachedScript(entry: string): Promise<string> {
  const file = join(cacheDirectory(), "pages", `${sha256(Buffer.from(entry)).slice(0, 16)}.json`);
  try {
    const cached = JSON.parse(await readFile(file, "utf8")) as CachedScript;
    if (cached.fingerprint === fingerprintOf(cached.sources)) return cached.code;
  } catch {
    // There is no usable bundle yet.
  }
  const sources = [import.meta.filename, join(PACKAGE_ROOT, "package-lock.json")];
  const code = await bundleScript(entry, {}, (source) => void sources.push(source));
  const cached: CachedScript = { sources, fingerprint: fingerprintOf(sources), code };
  // The cache only saves the time and the 50 MB that the bundler needs, so it may be read-only.
  await writeAtomically(file, Buffer.from(JSON.stringify(cached)), randomUUID()).catch(() => {});
  return code;
}

interface CachedScript {
  readonly sources: readonly string[];
  readonly fingerprint: string;
  readonly code: string;
}

function fingerprintOf(paths: readonly string[]): string {
  const stats = paths.map((path) => statSync(path, { throwIfNoEntry: false }));
  return stats.map((stat) => `${stat?.size}@${stat?.mtimeMs}`).join();
}

/** Maps an entry module (`main.ts`, or `main.js` in the package) to `main.bundle.js`. */
export function prebuiltPath(entry: string): string {
  return entry.replace(/\.[jt]s$/, ".bundle.js");
}

/**
 * Bundles a module and its imports for an inline `<script>` element. The output is minified, so it
 * does not depend on comments or file paths. It ends with the licenses of the packages that it
 * includes, because a page is copied on its own.
 *
 * @param alias Replacement modules, by import specifier.
 * @param onSource Called with the path of each module that is read.
 * @throws Error if bundling fails or the code would break out of the element.
 */
export async function bundleScript(
  entry: string,
  alias: Record<string, string> = {},
  onSource: (path: string) => void = () => {},
): Promise<string> {
  const { build } = await import("rolldown");
  const { output } = await build({
    input: entry,
    platform: "browser",
    resolve: { alias },
    write: false,
    plugins: [{ name: "sources", load: onSource }],
    output: { format: "iife", minify: true, strict: true },
    // Treat unresolved imports as errors. By default they are only warnings, and the page would
    // then fail in the browser.
    onLog: (level, log, handle) => handle(log.code === "UNRESOLVED_IMPORT" ? "error" : level, log),
  });
  // Acorn has "<!--" in a regular expression. The escape means the same there, but not to HTML.
  const code = output[0].code.replaceAll("<!--", "<!\\x2d-") + licenseComments(output[0].moduleIds);
  if (/<\/script|<!--/i.test(code)) {
    throw new Error(`cannot inline ${entry}: the bundle contains "</script" or "<!--"`);
  }
  return code;
}

/** Returns a comment for each license text of the packages that the given modules belong to. */
function licenseComments(paths: readonly string[]): string {
  const licenses = new Map<string, string>();
  for (const path of paths) {
    const [cwd, name] =
      /.*\/node_modules\/((?:@[^/]+\/)?[^/]+)/.exec(path.replaceAll(sep, "/")) ?? [];
    if (cwd === undefined || licenses.has(name!)) continue;
    const [file] = globSync("{LICENSE,license}*", { cwd });
    if (file === undefined) throw new Error(`cannot bundle ${name}: it has no license file`);
    // Browsers normalize line endings, after which the script would no longer match its hash.
    licenses.set(name!, readFileSync(join(cwd, file), "utf8").replaceAll("\r", ""));
  }
  const byText = Map.groupBy(licenses.keys(), (name) => licenses.get(name)!);
  return Array.from(byText, ([text, names]) => `\n/*! ${names.join(", ")}\n\n${text}*/`).join("");
}
