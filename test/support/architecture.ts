/**
 * The rules of the house (ARCHITECTURE.md), as a function from source files to what breaks them.
 *
 * @module
 */
import { posix } from "node:path";
import { readSyntax, type Syntax } from "./syntax.ts";

/** Rooms from the bottom up. Whoever stands higher may import from below, never the other way. */
const FLOORS: readonly (readonly string[])[] = [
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
  // Rooms side by side never see each other.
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
  ["coordinator/simulator/invariants"],
  ["coordinator/simulator/world"],
  ["coordinator/simulator/experiment"],
  ["coordinator/simulator"],
  ["coordinator/workbench/checkers"],
  ["coordinator/workbench"],
  ["coordinator/workbench/challenges"],
  ["apps/chat", "apps/glomers", "apps/scores"],
  ["cli"],
];

/** Published source directories. tools/ and bench/ are above them and may import any layer. */
const SOURCES = ["robots", "coordinator", "apps", "cli"];

/** Application logic that may import only its own directory, robots/ and the wire format. */
const APP_CORES = ["apps/chat/core", "apps/glomers", "apps/scores/core"];

/** Generated code about bytes: this floor and those above know bytes, those below do not. */
const WIRE = "proto/gen";
const WIRE_FLOOR = floorOf("robots/transport");

/** Data types and interfaces that checkers may import. */
const CONTRACTS = ["robots/crdt", "robots/reconcile", "robots/engine"];

/** Rooms without time, chance or I/O. */
const PURE = [
  ...CONTRACTS,
  "coordinator/workbench/checkers",
  "coordinator/simulator/invariants",
  "coordinator/run/policy",
  "robots/secret/winner_protocol.ts",
];

/** They know the contracts of what they judge, and not its code. */
const JUDGES = ["coordinator/workbench/checkers", "coordinator/simulator/invariants"];

/** Packages that are pure themselves. */
const PURE_PACKAGES = ["pure-rand"];

/** What a pure room must not even name. */
const IMPURE = [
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

/** Where values of other people's nodes go through. Only `robots/engine/json.ts` keeps their numbers exact. */
const EXACT = ["robots/node", "apps/glomers", "coordinator/workbench"];

/** Only this file knows what a key in Redis is called. */
const KEYS = "robots/redis/keys.ts";

/** The beginning of a key. In messages to people a space follows: `hearsay: cannot …`. */
const KEY_BEGINNING = /hearsay:(?! )/;

/** A hundred of these may start at once, so they load no more than they need. */
const START_UP = {
  program: "robots/main.ts",
  packages: ["bullmq", "zod", "commander"],
};

const SNAKE_CASE = /^[a-z0-9]+(_[a-z0-9]+)*$/;

const MODULE_HEADER = /^(#!.*\n)?\/\*\*(?:(?!\*\/)[^])*@module\b/;

/** A project as text. */
export type Files = ReadonlyMap<string, string>;

interface Parsed {
  readonly path: string;
  readonly source: string;
  readonly syntax: Syntax;
}

/**
 * Holds every rule against `files` and says what breaks which, a line each, sorted.
 *
 * @param files Sources by path below the root, with `/`. Generated files may be there as targets of
 * imports; nothing else is asked of them.
 */
export function violationsOf(files: Files): string[] {
  const parsed = [...files]
    .filter(([path]) => !isGenerated(path))
    .map(([path, source]) => ({ path, source, syntax: readSyntax(path, source) }));
  return [
    ...parsed.flatMap((file) => [
      ...looks(file),
      ...(isIn(file.path, PURE) ? impurities(file) : []),
      ...keyNames(file),
      ...roundedNumbers(file),
      ...file.syntax.imports.flatMap(({ specifier }) => badImport(file.path, specifier, files)),
    ]),
    ...cycles(parsed),
    ...startUp(parsed),
  ].sort();
}

/** Name and header. */
function looks({ path, source }: Parsed): string[] {
  const found: string[] = [];
  const names = path.replace(/\.[a-z.]+$/, "").split("/");
  if (!names.every((name) => SNAKE_CASE.test(name)))
    found.push(`${path}: its name must be snake_case`);
  if (isIn(path, SOURCES) && !MODULE_HEADER.test(source)) {
    found.push(`${path}: it must begin with a doc comment that has @module`);
  }
  return found;
}

function impurities({ path, syntax }: Parsed): string[] {
  const found = IMPURE.filter((name) => syntax.globals.has(name)).map(
    (name) => `${path}: a pure room must not use ${name}`,
  );
  if (syntax.computedImports > 0) found.push(`${path}: a pure room must not compute imports`);
  for (const { specifier } of syntax.imports) {
    if (isRelative(specifier) || PURE_PACKAGES.includes(packageOf(specifier))) continue;
    found.push(`${path}: a pure room must not import ${specifier}`);
  }
  return found;
}

function roundedNumbers({ path, syntax }: Parsed): string[] {
  if (!isIn(path, EXACT) || !syntax.globals.has("JSON")) return [];
  return [`${path}: parseJson and stringifyJson must take the place of JSON, which rounds numbers`];
}

function keyNames({ path, syntax }: Parsed): string[] {
  if (path === KEYS || !isIn(path, SOURCES)) return [];
  return syntax.texts
    .filter((text) => KEY_BEGINNING.test(text))
    .map((text) => `${path}: only ${KEYS} names keys of Redis: ${JSON.stringify(text)}`);
}

function badImport(path: string, specifier: string, files: Files): string[] {
  if (!isRelative(specifier)) return [];
  const target = resolve(path, specifier);
  const form = isIn(target, [WIRE]) ? /\.js$/ : path.endsWith(".mjs") ? /\.(mjs|ts)$/ : /\.ts$/;
  if (!form.test(specifier)) {
    return [`${path}: an import must name the file with its ending: ${specifier}`];
  }
  if (!files.has(target)) return [`${path}: there is no ${target}`];
  return mayImport(path, target) ? [] : [`${path}: it must not import ${target}`];
}

function mayImport(path: string, target: string): boolean {
  // Tests look at everything; the tools that draw the docs borrow their screen.
  if (isIn(target, ["test"])) return isIn(path, ["test", "tools"]);
  if (isIn(target, ["bench"])) return isIn(path, ["test", "bench"]);
  if (!isIn(path, SOURCES)) return true;
  const floor = floorOf(path);
  if (isIn(target, [WIRE])) return floor >= WIRE_FLOOR && !isIn(path, PURE);
  const targetFloor = floorOf(target);
  if (targetFloor < 0) return false;
  const core = APP_CORES.find((directory) => isIn(path, [directory]));
  if (core !== undefined) return isIn(target, [core, "robots"]);
  if (roomOf(path) === roomOf(target)) return true;
  return isIn(path, JUDGES) ? isIn(target, CONTRACTS) : targetFloor < floor;
}

/** Files that import each other, also through others; types count, as a house has no such stairs. */
function cycles(parsed: readonly Parsed[]): string[] {
  const graph = new Map(
    parsed.map(({ path, syntax }) => [path, targetsOf(path, syntax, () => true)]),
  );
  const done = new Set<string>();
  const found: string[] = [];
  const walk = (path: string, trail: readonly string[]): void => {
    const start = trail.indexOf(path);
    if (start >= 0)
      found.push(`${path}: imports in a circle: ${[...trail.slice(start), path].join(" -> ")}`);
    if (start >= 0 || done.has(path)) return;
    for (const target of graph.get(path) ?? []) walk(target, [...trail, path]);
    done.add(path);
  };
  for (const path of graph.keys()) walk(path, []);
  return found;
}

/** Packages that {@linkcode START_UP} must not load, and by which way it does. */
function startUp(parsed: readonly Parsed[]): string[] {
  const byPath = new Map(parsed.map((file) => [file.path, file]));
  const ways = new Map([[START_UP.program, START_UP.program]]);
  const found: string[] = [];
  // A map gives what is added while it is read, so this is a walk through the graph.
  for (const [path, way] of ways) {
    const syntax = byPath.get(path)?.syntax;
    if (syntax === undefined) continue;
    for (const { specifier, typeOnly, lazy } of syntax.imports) {
      if (typeOnly || lazy || !START_UP.packages.includes(packageOf(specifier))) continue;
      found.push(`${START_UP.program}: it must not load ${specifier}: ${way}`);
    }
    const loaded = targetsOf(path, syntax, ({ typeOnly, lazy }) => !typeOnly && !lazy);
    for (const target of loaded) if (!ways.has(target)) ways.set(target, `${way} -> ${target}`);
  }
  return found;
}

function targetsOf(
  path: string,
  { imports }: Syntax,
  wanted: (each: Syntax["imports"][number]) => boolean,
): string[] {
  return imports
    .filter((each) => isRelative(each.specifier) && wanted(each))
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

function isIn(path: string, rooms: readonly string[]): boolean {
  return rooms.some((room) => path === room || path.startsWith(`${room}/`));
}

/** Returns the most specific entry of the layer table that contains `path`. */
function roomOf(path: string): string | undefined {
  return FLOORS.flat()
    .filter((room) => isIn(path, [room]))
    .sort((a, b) => b.length - a.length)[0];
}

/** -1 outside the house. */
function floorOf(path: string): number {
  const room = roomOf(path);
  return room === undefined ? -1 : FLOORS.findIndex((rooms) => rooms.includes(room));
}
