/**
 * Recognizes hearsay's own stack frames, which reports hide from the author of the code under test.
 *
 * @module
 */
import { fileURLToPath } from "node:url";

/** The files and directories that run the code under test, or that it calls. */
export const OWN_PATHS: readonly string[] = [
  "workbench",
  "cli/glomers",
  "cli/maelstrom",
  "lab/sweep",
  "lib/options.ts",
  "lib/simulation",
  "lib/storage",
];

/**
 * The absolute URL and path of each, because a user's project may have directories with the same
 * names. Files have no extension here, as it differs between a clone and the package.
 */
const PREFIXES = OWN_PATHS.flatMap((path) => {
  const url = new URL(
    `../${path.endsWith(".ts") ? path.slice(0, -2) : `${path}/`}`,
    import.meta.url,
  );
  return [url.href, withSlashes(fileURLToPath(url))];
});

/** Returns whether a line is a stack frame in one of {@linkcode OWN_PATHS}. */
export function isOwnFrame(line: string): boolean {
  if (!/^\s+at /.test(line)) return false;
  const frame = withSlashes(line);
  return PREFIXES.some((prefix) => frame.includes(` ${prefix}`) || frame.includes(`(${prefix}`));
}

/** Returns whether a stack frame belongs to hearsay or to Node.js. */
export function isInternalFrame(frame: string): boolean {
  return /[( ]node:/.test(frame) || isOwnFrame(frame);
}

/** Normalizes the separators of Windows, where Node.js prints backslashes and Vitest slashes. */
function withSlashes(text: string): string {
  return text.replaceAll("\\", "/");
}
