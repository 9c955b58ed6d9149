/**
 * Checks source files against the rules in ARCHITECTURE.md.
 *
 * @module
 */
import { posix } from "node:path";
import { readSyntax, type Syntax } from "./syntax.ts";

/** Layers from lowest to highest. A layer may import only from lower layers. */
const LAYERS: readonly (readonly string[])[] = [
  ["robots/errors.ts"],
  ["robots/crdt"],
  ["robots/reconcile"],
  ["robots/engine"],
  ["robots/platform"],
  ["robots/storage"],
  ["robots/transport"],
  ["robots/faults"],
  ["robots/runtime"],
  ["robots/node"],
  ["robots/gossip"],
  // Directories in the same layer must not import each other.
  ["robots/secret", "robots/mesh"],
  ["robots/redis", "robots/mod.ts"],
  ["robots/process"],
  ["robots/main.ts"],
  ["coordinator/ui/terminal", "coordinator/ui/web"],
  ["coordinator/ui"],
  ["coordinator/run/policy"],
  ["coordinator/run/bullmq", "coordinator/run/observe", "coordinator/run/redis_server"],
  ["coordinator/run/host"],
  ["coordinator/run/nemesis"],
  ["coordinator/run/watch"],
  ["coordinator/run"],
  ["coordinator/clock"],
  ["coordinator/simulator/invariants"],
  ["coordinator/simulator/world"],
  ["coordinator/simulator/cluster"],
  ["coordinator/simulator/deployment"],
  ["coordinator/simulator/mesh"],
  ["coordinator/simulator/experiment"],
  ["coordinator/simulator"],
  ["coordinator/workbench/checkers"],
  ["coordinator/workbench"],
  ["coordinator/workbench/challenges"],
  ["coordinator/testing"],
  ["apps/chat", "apps/glomers", "apps/scores"],
  ["cli"],
];

/**
 * Source directories that are part of the published package. Code in tools/ and bench/ may import
 * from any of them.
 */
const SOURCES = ["robots", "coordinator", "apps", "cli"];

/**
 * Directories of core application logic. Each may import only from itself, robots/ and the
 * generated protobuf code.
 */
const APP_CORES = ["apps/chat/core", "apps/glomers", "apps/scores/core"];

/** Generated wire format code, available only to the transport layer and above. */
const WIRE = "proto/gen";
const WIRE_LAYER = layerOf("robots/transport");

/** Data types and interfaces that checkers may import. */
const CONTRACTS = ["robots/errors.ts", "robots/crdt", "robots/reconcile", "robots/engine"];

/** Modules that must not use clocks, unseeded randomness or I/O. */
const PURE_MODULES = [
  ...CONTRACTS,
  "coordinator/workbench/checkers",
  "coordinator/simulator/invariants",
  "coordinator/run/policy",
  "robots/secret/winner_protocol.ts",
];

/**
 * Directories that contain correctness checkers. They may import the types and interfaces of the
 * system under test, but not its implementation.
 */
const CHECKERS = ["coordinator/workbench/checkers", "coordinator/simulator/invariants"];

/** Packages that pure modules may import. */
const PURE_PACKAGES = ["pure-rand"];

/** Globals that pure modules must not reference. */
const IMPURE_GLOBALS = [
  "setTimeout",
  "setInterval",
  "setImmediate",
  "queueMicrotask",
  "AbortSignal",
  "Date",
  "performance",
  "Temporal",
  "Math.random",
  "Math",
  "crypto",
  "process",
  "console",
  "fetch",
  "require",
  "WebSocket",
  "Worker",
  "globalThis",
  "global",
  "eval",
  "Function",
];

/**
 * Directories that handle JSON from third-party nodes. They must use `robots/engine/json.ts`, which
 * preserves big integers.
 */
const EXACT_JSON_DIRECTORIES = ["robots/node", "apps/glomers", "coordinator/workbench"];

/** The only file allowed to build Redis key names. */
const REDIS_KEYS_FILE = "robots/redis/keys.ts";

/** Matches the Redis key prefix but not the error prefix in `hearsay: cannot …`. */
const KEY_PREFIX = /hearsay:(?! )/;

/** Heavy packages that robots must not load at startup, since 100 robots may start at once. */
const STARTUP = {
  program: "robots/main.ts",
  packages: ["bullmq", "zod", "commander"],
};

const SNAKE_CASE = /^[a-z0-9]+(_[a-z0-9]+)*$/;

const MODULE_HEADER = /^(#!.*\n)?\/\*\*(?:(?!\*\/)[^])*@module\b/;

/** Source text by file path. */
export type Files = ReadonlyMap<string, string>;

interface Parsed {
  readonly path: string;
  readonly source: string;
  readonly syntax: Syntax;
}

/**
 * Checks all rules and returns one line per violation, sorted.
 *
 * @param files Sources by root-relative POSIX path. Generated files are valid import targets but
 *   are not checked.
 */
export function violationsOf(files: Files): string[] {
  const parsed = [...files]
    .filter(([path]) => !isGenerated(path))
    .map(([path, source]) => ({ path, source, syntax: readSyntax(path, source) }));
  return [
    ...parsed.flatMap((file) => [
      ...checkConventions(file),
      ...(isIn(file.path, PURE_MODULES) ? checkPurity(file) : []),
      ...checkKeyNames(file),
      ...checkJsonUsage(file),
      ...file.syntax.imports.flatMap(({ specifier }) => checkImport(file.path, specifier, files)),
    ]),
    ...findCycles(parsed),
    ...checkStartup(parsed),
  ].sort();
}

/** Checks the file name and module header. */
function checkConventions({ path, source }: Parsed): string[] {
  const found: string[] = [];
  const names = path.replace(/\.[a-z.]+$/, "").split("/");
  if (!names.every((name) => SNAKE_CASE.test(name))) found.push(`${path}: path must be snake_case`);
  if (isIn(path, SOURCES) && !MODULE_HEADER.test(source)) {
    found.push(`${path}: must begin with a @module doc comment`);
  }
  return found;
}

function checkPurity({ path, syntax }: Parsed): string[] {
  const found = IMPURE_GLOBALS.filter((name) => syntax.globals.has(name)).map(
    (name) => `${path}: a pure module must not use ${name}`,
  );
  if (syntax.computedImports > 0) found.push(`${path}: a pure module must not compute imports`);
  for (const { specifier } of syntax.imports) {
    if (isRelative(specifier) || PURE_PACKAGES.includes(packageOf(specifier))) continue;
    found.push(`${path}: a pure module must not import ${specifier}`);
  }
  return found;
}

function checkJsonUsage({ path, syntax }: Parsed): string[] {
  if (!isIn(path, EXACT_JSON_DIRECTORIES) || !syntax.globals.has("JSON")) return [];
  return [`${path}: use parseJson and stringifyJson instead of JSON, which rounds big integers`];
}

function checkKeyNames({ path, syntax }: Parsed): string[] {
  if (path === REDIS_KEYS_FILE || !isIn(path, SOURCES)) return [];
  return syntax.texts
    .filter((text) => KEY_PREFIX.test(text))
    .map(
      (text) => `${path}: only ${REDIS_KEYS_FILE} may build Redis keys: ${JSON.stringify(text)}`,
    );
}

function checkImport(path: string, specifier: string, files: Files): string[] {
  if (!isRelative(specifier)) return [];
  const target = resolve(path, specifier);
  const form = isIn(target, [WIRE]) ? /\.js$/ : path.endsWith(".mjs") ? /\.(mjs|ts)$/ : /\.ts$/;
  if (!form.test(specifier)) {
    return [`${path}: import must include the source file extension: ${specifier}`];
  }
  if (!files.has(target)) return [`${path}: cannot resolve ${target}`];
  return mayImport(path, target) ? [] : [`${path}: must not import ${target}`];
}

function mayImport(path: string, target: string): boolean {
  // Documentation tools share polling, port and pseudo-terminal helpers with the tests.
  if (isIn(target, ["test"])) return isIn(path, ["test", "tools"]);
  if (isIn(target, ["bench"])) return isIn(path, ["test", "bench"]);
  if (!isIn(path, SOURCES)) return true;
  const layer = layerOf(path);
  if (isIn(target, [WIRE])) return layer >= WIRE_LAYER && !isIn(path, PURE_MODULES);
  const targetLayer = layerOf(target);
  if (targetLayer < 0) return false;
  const core = APP_CORES.find((directory) => isIn(path, [directory]));
  if (core !== undefined) return isIn(target, [core, "robots"]);
  if (directoryOf(path) === directoryOf(target)) return true;
  return isIn(path, CHECKERS) ? isIn(target, CONTRACTS) : targetLayer < layer;
}

/** Finds direct and indirect import cycles, including type-only imports. */
function findCycles(parsed: readonly Parsed[]): string[] {
  const graph = new Map(
    parsed.map(({ path, syntax }) => [path, targetsOf(path, syntax, () => true)]),
  );
  const done = new Set<string>();
  const found: string[] = [];
  const walk = (path: string, trail: readonly string[]): void => {
    const start = trail.indexOf(path);
    if (start >= 0)
      found.push(`${path}: import cycle: ${[...trail.slice(start), path].join(" -> ")}`);
    if (start >= 0 || done.has(path)) return;
    for (const target of graph.get(path) ?? []) walk(target, [...trail, path]);
    done.add(path);
  };
  for (const path of graph.keys()) walk(path, []);
  return found;
}

/** Reports packages forbidden by {@linkcode STARTUP}, with the import chain that loads each one. */
function checkStartup(parsed: readonly Parsed[]): string[] {
  const byPath = new Map(parsed.map((file) => [file.path, file]));
  const chains = new Map([[STARTUP.program, STARTUP.program]]);
  const found: string[] = [];
  // Breadth-first search: Map iteration also visits entries added during the loop.
  for (const [path, chain] of chains) {
    const syntax = byPath.get(path)?.syntax;
    if (syntax === undefined) continue;
    for (const { specifier, typeOnly, lazy } of syntax.imports) {
      if (typeOnly || lazy || !STARTUP.packages.includes(packageOf(specifier))) continue;
      found.push(`${STARTUP.program}: must not load ${specifier}: ${chain}`);
    }
    const loaded = targetsOf(path, syntax, ({ typeOnly, lazy }) => !typeOnly && !lazy);
    for (const target of loaded)
      if (!chains.has(target)) chains.set(target, `${chain} -> ${target}`);
  }
  return found;
}

function targetsOf(
  path: string,
  { imports }: Syntax,
  predicate: (each: Syntax["imports"][number]) => boolean,
): string[] {
  return imports
    .filter((each) => isRelative(each.specifier) && predicate(each))
    .map(({ specifier }) => resolve(path, specifier));
}

function resolve(path: string, specifier: string): string {
  return posix.join(posix.dirname(path), specifier);
}

function isRelative(specifier: string): boolean {
  return specifier.startsWith(".");
}

function packageOf(specifier: string): string {
  const [first = "", second = ""] = specifier.split("/");
  return first.startsWith("@") ? `${first}/${second}` : first;
}

function isGenerated(path: string): boolean {
  return isIn(path, [WIRE]);
}

function isIn(path: string, directories: readonly string[]): boolean {
  return directories.some((directory) => path === directory || path.startsWith(`${directory}/`));
}

/** Returns the deepest directory in `LAYERS` that contains `path`. */
function directoryOf(path: string): string | undefined {
  return LAYERS.flat()
    .filter((directory) => isIn(path, [directory]))
    .sort((a, b) => b.length - a.length)[0];
}

/** Returns the layer index of `path`, or -1 if it belongs to no layer. */
function layerOf(path: string): number {
  const directory = directoryOf(path);
  return directory === undefined
    ? -1
    : LAYERS.findIndex((directories) => directories.includes(directory));
}
