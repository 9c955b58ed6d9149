/**
 * Provides the browser script of a page as a single bundle.
 *
 * The npm package and the Docker image ship bundles prebuilt by `tools/bundle_pages.ts`. A source checkout
 * bundles on demand with rolldown, which is only a development dependency.
 *
 * @module
 */
import { existsSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { fileURLToPath } from "node:url";

const scripts = new Map<string, Promise<string>>();

/**
 * Returns the bundled script for an entry module, using the prebuilt bundle if there is one. The
 * result is cached until the process exits.
 */
export function loadPageScript(entry: URL): Promise<string> {
  const path = fileURLToPath(entry);
  let script = scripts.get(path);
  if (script === undefined) {
    const prebuilt = prebuiltPath(path);
    script = existsSync(prebuilt) ? readFile(prebuilt, "utf8") : bundleScript(path);
    scripts.set(path, script);
  }
  return script;
}

/** Maps an entry module (`main.ts`, or `main.js` in the package) to `main.bundle.js`. */
export function prebuiltPath(entry: string): string {
  return entry.replace(/\.[jt]s$/, ".bundle.js");
}

/**
 * Bundles a module and its imports for an inline `<script>` element. The output is minified, so it
 * does not depend on comments or file paths.
 *
 * @param alias Replacement modules, by import specifier.
 * @throws Error if bundling fails or the code would break out of the element.
 */
export async function bundleScript(
  entry: string,
  alias: Record<string, string> = {},
): Promise<string> {
  const { build } = await import("rolldown");
  const { output } = await build({
    input: entry,
    platform: "browser",
    resolve: { alias },
    write: false,
    output: { format: "iife", minify: true, strict: true },
    // Treat unresolved imports as errors. By default they are only warnings, and the page would
    // then fail in the browser.
    onLog: (level, log, handle) => handle(log.code === "UNRESOLVED_IMPORT" ? "error" : level, log),
  });
  const { code } = output[0];
  if (/<\/script|<!--/i.test(code)) {
    throw new Error(`cannot inline ${entry}: the bundle contains "</script" or "<!--"`);
  }
  return code;
}
