/**
 * Locates the project and a Node.js that can run it. Plain JavaScript, because Node 20 loads it.
 *
 * @module
 */
import { existsSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";

/** The directory that contains package.json. */
export const ROOT = dirname(dirname(fileURLToPath(import.meta.url)));

/** False in the installed package. A clone runs from source even if it contains a build. */
export const HAS_SOURCE = existsSync(join(ROOT, "cli/main.ts"));

/** Location of the downloaded Node. It is outside node_modules, which `npm ci` erases. */
export const NODE_CACHE = join(ROOT, ".cache/node");

/** Holds the executable's path relative to the cache. Written only after a verified download. */
export const NODE_POINTER = join(NODE_CACHE, "current");

/** Error text for an unsupported Node. */
export const NODE_REQUIRED = `Node 22.18 or newer is required, found ${process.version}`;

/**
 * Returns whether a Node version runs TypeScript without a flag.
 *
 * @param {string} version For example `v22.18.0`.
 */
export function isSupported(version) {
  const [major = 0, minor = 0] = version.replace(/^v/, "").split(".").map(Number);
  return major > 23 || (major === 23 && minor >= 6) || (major === 22 && minor >= 18);
}

/**
 * Returns the path of the Node that setup downloaded, if any.
 *
 * @returns {string | undefined}
 */
export function cachedNode() {
  if (!existsSync(NODE_POINTER)) return undefined;
  const path = join(NODE_CACHE, readFileSync(NODE_POINTER, "utf8"));
  return existsSync(path) ? path : undefined;
}

/**
 * Returns the command and arguments that run npm, preferring the npm that started this script.
 *
 * @param {string[]} args
 * @returns {[string, string[]]}
 */
export function npmCommand(args) {
  // Other package managers set npm_execpath too.
  const script = process.env.npm_execpath;
  return script?.endsWith("npm-cli.js") ? [process.execPath, [script, ...args]] : ["npm", args];
}
