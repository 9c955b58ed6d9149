/**
 * Tests that the project follows the rules in ARCHITECTURE.md and that each rule detects
 * violations.
 */
import { globSync, readFileSync } from "node:fs";
import { join, posix, sep } from "node:path";
import { describe, expect, it } from "vitest";

import { HASHED_DIRECTORIES } from "../lib/platform/code_hash.ts";
import { OWN_PATHS } from "../workbench/own_frames.ts";
import {
  type Files,
  isIn,
  NAMED_PATHS,
  RULES,
  SOURCES,
  violationsOf,
} from "./support/architecture.ts";
import { readSyntax } from "./support/syntax.ts";

const ROOT = join(import.meta.dirname, "..");

/** Matches the modules that reach Redis or encode a message. */
const WIRE_MODULES =
  /^(ioredis|bullmq|proto\/.*|(robots\/)?redis\/(connect|event_stream|run_store)\.ts)$/;

function project(): Files {
  const paths = globSync(`{${SOURCES.join()},tools,test,bench,bin,docs}/**/*.{ts,mjs,js}`, {
    cwd: ROOT,
    // The site and one benchmark have dependencies of their own, and the samples are users' files.
    exclude: ["tools/site/**", "bench/libp2p/node_modules/**", "test/stored/*/**/*.mjs"],
  });
  const files = paths.map((path) => [
    path.replaceAll(sep, "/"),
    readFileSync(join(ROOT, path), "utf8"),
  ]);
  return new Map(files as [string, string][]);
}

const HEADER = "/**\n * Description.\n *\n * @module\n */\n";

/** Prepends `header` to each file and returns the rule violations. */
function check(files: Record<string, string>, header = HEADER): string[] {
  return violationsOf(
    new Map(Object.entries(files).map(([path, source]) => [path, header + source])),
  );
}

/** Returns whether the rules allow a file in directory `from` to import one in `to`. */
function allowsImport(from: string, to: string): boolean {
  const source = `import "./${posix.relative(from, to)}/b.ts";`;
  return check({ [`${from}/a.ts`]: source, [`${to}/b.ts`]: "" }).length === 0;
}

describe("project architecture", () => {
  const files = project();

  it("scans files from all source directories", () => {
    expect(files.has("robots/engine/robot.ts")).toBe(true);
    expect(files.has("cli/main.ts")).toBe(true);
    expect(files.has("bin/hearsay.mjs")).toBe(true);
    expect(files.has("proto/gen/hearsay.js")).toBe(true);
    expect(files.size).toBeGreaterThan(100);
  });

  it("has a row in the table for every directory that the package is built from", () => {
    const config = readFileSync(join(ROOT, "tools/tsconfig.package.json"), "utf8");
    const built = JSON.parse(/"include": (\[.*?\])/s.exec(config)![1]!) as string[];
    expect(SOURCES.toSorted()).toEqual(
      [...built.map((path) => path.replace("../", "")), "proto"].sort(),
    );
  });

  it.each([
    ["Dockerfile", (name: string) => `COPY ${name} ${name}`],
    [".dockerignore", (name: string) => `!${name}`],
  ])("lists every source directory in %s", (file, lineOf) => {
    const lines = readFileSync(join(ROOT, file), "utf8").split("\n");
    expect(SOURCES.map(lineOf).filter((line) => !lines.includes(line))).toEqual([]);
  });

  it.each([
    ["the rules", NAMED_PATHS],
    ["the filter for stack frames", OWN_PATHS],
  ])("has a file for every path in %s", (_, named) => {
    const paths = [...files.keys()];
    expect(named.filter((name) => !paths.some((path) => isIn(path, [name])))).toEqual([]);
  });

  it.each(["lab", "workbench", "mesh"])("gives every file of the %s a layer", (part) => {
    const { layers } = RULES.find(({ directory }) => directory === part)!;
    const paths = [...files.keys()].filter((path) => isIn(path, [part]));
    expect(paths.filter((path) => !layers.includes(path.split("/")[1]!))).toEqual([]);
  });

  it("lets the lab, the workbench and the mesh import no directory of one another", () => {
    const parts = ["lab", "workbench", "mesh"];
    const allowed = RULES.filter(({ directory }) => parts.includes(directory)).flatMap(
      ({ mayImport }) => mayImport,
    );
    expect(allowed.filter((path) => isIn(path, parts))).toEqual([]);
  });

  it("hashes all the code that an experiment may run into the key of its journal", () => {
    const reachable = new Set(["lab"]);
    for (const name of reachable) {
      const { mayImport } = RULES.find(({ directory }) => directory === name)!;
      for (const path of mayImport) reachable.add(path.split("/")[0]!);
    }
    // Displays do not affect the results.
    expect(reachable.difference(new Set(HASHED_DIRECTORIES))).toEqual(new Set(["ui"]));
  });

  it("hashes all the code with which hosts, robots and coordinators exchange messages", () => {
    const loaded = new Set(["cli/run/host.ts", "cli/run/run.ts", "robots/main.ts"]);
    const clients = new Set<string>();
    for (const path of loaded) {
      for (const { specifier, typeOnly } of readSyntax(path, files.get(path)!).imports) {
        if (typeOnly) continue;
        const target = specifier.startsWith(".") ? posix.join(path, "..", specifier) : specifier;
        if (files.has(target) && target.endsWith(".ts")) loaded.add(target);
        if (WIRE_MODULES.test(target)) clients.add(path);
      }
    }
    expect(clients).toContain("lib/events.ts");
    const unhashed = [...clients].filter((path) => !isIn(path, HASHED_DIRECTORIES));
    expect(unhashed).toEqual([]);
  });

  it.each([
    ["workbench", ["robots", "results", "coordinator", "lab"]],
    ["results", ["coordinator", "lab", "cli"]],
    ["redis", ["robots"]],
  ])("lets %s load nothing from %j, even indirectly", (directory, forbidden) => {
    const loaded = new Set(files.keys().filter((path) => isIn(path, [directory])));
    for (const path of loaded) {
      for (const { specifier, typeOnly } of readSyntax(path, files.get(path)!).imports) {
        const target = posix.join(path, "..", specifier);
        if (!typeOnly && files.has(target) && target.endsWith(".ts")) loaded.add(target);
      }
    }
    expect([...loaded].filter((path) => isIn(path, forbidden))).toEqual([]);
  });

  it("has no rule violations", () => {
    expect(violationsOf(files)).toEqual([]);
  });
});

describe("import rules", () => {
  it.each([
    `import type { X } from "../gossip/b.ts";`,
    `export { x } from "../gossip/b.ts";`,
    `export * from "../gossip/b.ts";`,
    `type X = import("../gossip/b.ts").X;`,
    `function f(x: import("../gossip/b.ts").X[]) {}`,
    `const x = await import("../gossip/b.ts");`,
  ])("rejects a module that imports a higher layer: %s", (source) => {
    expect(check({ "crdt/types/a.ts": source, "crdt/gossip/b.ts": "" })).toEqual([
      "crdt/types/a.ts: must not import crdt/gossip/b.ts",
    ]);
  });

  it.each([
    ["bench", "tools"],
    ["tools", "cli"],
    ["cli", "apps/chat"],
    ["apps/chat", "apps/chat/core"],
    ["apps/chat", "workbench/maelstrom"],
    ["lab/simulator", "lab/invariants"],
    ["lab/experiment", "coordinator"],
    ["coordinator", "ui"],
    ["ui", "robots/process"],
    ["robots/process", "robots/redis"],
    ["mesh/replication", "mesh/dots"],
    ["mesh", "lib/platform"],
  ])("allows %s to import %s, but not the other way around", (high, low) => {
    expect(allowsImport(high, low)).toBe(true);
    expect(allowsImport(low, high)).toBe(false);
  });

  it.each([
    ["apps/chat", "apps/scores"],
    ["apps/scores/core", "ui"],
    ["workbench/checkers", "robots/engine"],
    ["lab/invariants", "coordinator/policy"],
    ["mesh", "robots/engine"],
    ["robots", "mesh"],
    ["lab", "mesh"],
    ["lab", "workbench"],
    ["workbench", "lab"],
    ["workbench", "mesh"],
    ["workbench", "robots"],
    ["workbench", "results"],
    ["results", "coordinator"],
    ["results", "lab"],
    ["results", "cli"],
    ["redis", "robots"],
    ["mesh", "lab"],
    ["mesh", "workbench"],
    ["lib/simulation", "lab"],
    ["lib/simulation", "workbench"],
    ["robots", "crdt/types"],
    ["mesh/dots", "lib/platform"],
  ])("forbids %s from importing %s", (from, to) => {
    expect(allowsImport(from, to)).toBe(false);
  });

  it.each([
    `import type { X } from "../../mesh/mesh.ts";`,
    `export * from "../../mesh/mesh.ts";`,
    `type X = import("../../mesh/mesh.ts").X;`,
    `await import("../../mesh/mesh.ts");`,
  ])("lets an app import the mesh only through a public entry point: %s", (source) => {
    const mesh = { "mesh/mesh.ts": "", "mesh/mod.ts": "" };
    expect(check({ ...mesh, "apps/chat/a.ts": source })).toEqual([
      "apps/chat/a.ts: must import the mesh through a public entry point, not mesh/mesh.ts",
    ]);
    expect(check({ ...mesh, "apps/chat/a.ts": source.replace("mesh.ts", "mod.ts") })).toEqual([]);
  });

  it("rejects protobuf imports in pure modules", () => {
    const gen = { "proto/gen/hearsay.js": "" };
    const source = `import { hearsay } from "../../proto/gen/hearsay.js";`;
    expect(check({ ...gen, "robots/engine/a.ts": source })).toEqual([
      "robots/engine/a.ts: must not import proto/gen/hearsay.js",
    ]);
    expect(check({ ...gen, "robots/transport/a.ts": source })).toEqual([]);
  });

  it("rejects source files that import tests or benchmarks", () => {
    const others = { "test/support/t.ts": "", "bench/b.ts": "" };
    const source = `import "../test/support/t.ts"; import "../bench/b.ts";`;
    expect(check({ "coordinator/a.ts": source, ...others })).toEqual([
      "coordinator/a.ts: must not import bench/b.ts",
      "coordinator/a.ts: must not import test/support/t.ts",
    ]);
    expect(check({ "bench/a.ts": `import "../test/support/t.ts";`, ...others })).toHaveLength(1);
    expect(check({ "test/a_test.ts": source, ...others })).toEqual([]);
  });

  it("reports indirect import cycles and unresolved imports", () => {
    expect(
      check({
        "crdt/types/a.ts": `import "./b.ts";`,
        "crdt/types/b.ts": `import type { C } from "./c.ts";`,
        "crdt/types/c.ts": `import "./a.ts"; import "./none.ts";`,
      }),
    ).toEqual([
      "crdt/types/a.ts: import cycle: crdt/types/a.ts -> crdt/types/b.ts -> crdt/types/c.ts -> crdt/types/a.ts",
      "crdt/types/c.ts: cannot resolve crdt/types/none.ts",
    ]);
  });

  it.each(["./b", "./b.js", "."])(
    "rejects an import without the .ts extension: %s",
    (specifier) => {
      const files = { "crdt/types/a.ts": `import "${specifier}";`, "crdt/types/b.ts": "" };
      expect(check(files)).toEqual([
        `crdt/types/a.ts: import must include the source file extension: ${specifier}`,
      ]);
    },
  );
});

describe("pure modules", () => {
  const path = "robots/engine/a.ts";

  it.each([
    ["setTimeout", "setTimeout(() => {}, 1);"],
    ["setInterval", "const later = setInterval;"],
    ["setImmediate", "f(setImmediate);"],
    ["queueMicrotask", "queueMicrotask(f);"],
    ["Date", "const now = Date.now();"],
    ["Date", "const now = new Date();"],
    ["Date", "const { now } = Date;"],
    ["performance", "const now = performance.now();"],
    ["Math.random", "const x = Math.random();"],
    ["Math.random", 'const x = Math["random"]();'],
    ["Math", "const { random } = Math;"],
    ["crypto", "crypto.randomUUID();"],
    ["process", 'const x = process.env["X"];'],
    ["process", "const options = { process };"],
    ["fetch", "await fetch(url);"],
    ["globalThis", "globalThis.fetch(url);"],
    ["console", "class A { f = () => console.log(1); }"],
    ["performance", "const x = (performance as Clock).now();"],
    ["performance", "function f(now = performance) {}"],
    ["Math.random", "const text = `${Math.random()}`;"],
  ])("rejects a pure module that uses %s: %s", (name, source) => {
    expect(check({ [path]: source })).toEqual([`${path}: a pure module must not use ${name}`]);
    expect(check({ "robots/process/a.ts": source })).toEqual([]);
  });

  it.each([
    "// Date.now() would be wrong here",
    'const text = "setTimeout(() => Date.now())";',
    "const x = clock.setTimeout(1);",
    "const limits = { process: 1, fetch() {} };",
    "interface Clock { performance: number; fetch(): Date }",
    "const x = Math.max(1, Math.imul(2, 3));",
    "class A { process = 1; }",
    'import { performance } from "./clock.ts"; performance();',
  ])("allows a pure module to contain %s", (source) => {
    expect(check({ [path]: source, "robots/engine/clock.ts": "" })).toEqual([]);
  });

  it.each(["node:fs", "node:crypto", "ioredis", "pino"])(
    "rejects a pure module that imports %s",
    (specifier) => {
      for (const directory of [
        "crdt/types",
        "crdt/reconcile",
        "robots/engine",
        "lib/gossip",
        "lab/invariants",
        "workbench/checkers",
      ]) {
        const source = `import type { x } from "${specifier}";`;
        expect(check({ [`${directory}/a.ts`]: source })).toEqual([
          `${directory}/a.ts: a pure module must not import ${specifier}`,
        ]);
      }
    },
  );

  it("allows a pure module to import a pure package but not a computed path", () => {
    expect(check({ [path]: 'import { x } from "pure-rand/generator/x";' })).toEqual([]);
    expect(check({ [path]: "await import(name);" })).toEqual([
      `${path}: a pure module must not compute imports`,
    ]);
  });
});

describe("big-integer JSON rule", () => {
  it.each(["JSON.parse(line);", "const text = JSON.stringify(body);"])(
    "rejects %s in code that handles node messages",
    (source) => {
      const path = "workbench/maelstrom/a.ts";
      expect(check({ [path]: source })).toEqual([
        `${path}: use parseJson and stringifyJson instead of JSON, which rounds big integers`,
      ]);
      expect(check({ "coordinator/a.ts": source })).toEqual([]);
    },
  );
});

describe("Redis key rule", () => {
  it.each(["`hearsay:${run}:inbox`", '"hearsay:*"', '"{hearsay:demo}"', "f`hearsay:x`"])(
    "rejects the hard-coded Redis key %s outside keys.ts",
    (text) => {
      expect(check({ "coordinator/a.ts": `const key = ${text};` })).toHaveLength(1);
      expect(check({ "robots/process/a.ts": `const key = ${text};` })).toHaveLength(1);
      expect(check({ "apps/chat/a.ts": `const key = ${text};` })).toHaveLength(1);
      expect(check({ "cli/a.ts": `const key = ${text};` })).toHaveLength(1);
      expect(check({ "robots/redis/keys.ts": `const key = ${text};` })).toEqual([]);
    },
  );

  it("does not mistake error message prefixes or comments for Redis keys", () => {
    const source = "const line = `hearsay: ${reason}`; // hearsay:demo:events";
    expect(check({ "coordinator/a.ts": source })).toEqual([]);
  });
});

/** Returns the violations of a file that imports a type from `target`. */
const checkImport = (path: string, target: string): string[] =>
  check({
    [path]: `import type { A } from "${posix.relative(posix.dirname(path), target)}";`,
    [target]: "",
  });

describe("central classes rule", () => {
  it.each([
    "robots/process/robot_group.ts",
    "robots/process/group_members.ts",
    "robots/process/robot_instance.ts",
    "coordinator/lifecycle/monitor.ts",
  ])("keeps deliveries and observations out of %s", (path) => {
    for (const target of ["lib/gossip/deliveries.ts", "lib/gossip/observation.ts"])
      expect(checkImport(path, target)).toEqual([`${path}: must not import ${target}`]);
  });

  it("allows them in a part", () => {
    expect(checkImport("robots/process/parts/a.ts", "lib/gossip/deliveries.ts")).toEqual([]);
  });
});

describe("robot startup rule", () => {
  const program = "robots/main.ts";

  it("rejects a transitive import of a package that is slow to load", () => {
    const files = {
      [program]: `import "./process/a.ts";`,
      "robots/process/a.ts": `export { type X } from "./b.ts";`,
      "robots/process/b.ts": `import { z } from "zod/mini";`,
    };
    expect(check(files)).toEqual([
      `${program}: must not load zod/mini: ${program} -> robots/process/a.ts -> robots/process/b.ts`,
    ]);
  });

  it("allows type-only and dynamic imports of packages that are slow to load", () => {
    const files = {
      [program]: `import type { Job } from "bullmq"; import type { A } from "./process/a.ts"; await import("./process/b.ts");`,
      "robots/process/a.ts": `import "commander";`,
      "robots/process/b.ts": `import "zod";`,
    };
    expect(check(files)).toEqual([]);
  });
});

describe("simulation runtime rule", () => {
  const files = {
    "workbench/programs/mod.ts": `import "./runtime/a.ts";`,
    "workbench/programs/runtime/a.ts": "",
  };

  it.each([
    ["cli/main.ts", `await import("../workbench/programs/mod.ts");`],
    ["workbench/testing/mod.ts", `export * from "../programs/mod.ts";`],
  ])("rejects %s if it loads the runtime", (path, source) => {
    expect(check({ ...files, [path]: source })).toEqual([
      expect.stringContaining(`must not be loaded by ${path} -> workbench/programs/mod.ts -> `),
    ]);
  });

  it("allows type-only imports", () => {
    const source = `import type { A } from "../workbench/programs/mod.ts";`;
    expect(check({ ...files, "cli/main.ts": source })).toEqual([]);
  });
});

describe("file conventions", () => {
  it("requires snake_case paths", () => {
    for (const path of ["bench/aB.ts", "bench/a-b.ts", "bench/Sub/a.ts", "bench/_a.ts"]) {
      expect(check({ [path]: "" })).toEqual([`${path}: path must be snake_case`]);
    }
    expect(check({ "bench/a_b2.ts": "" })).toEqual([]);
  });

  it("requires a @module header in source files", () => {
    for (const header of ["", "// @module\n", "/** Not here. */\n/** @module */\n"]) {
      expect(check({ "crdt/types/a.ts": "f();" }, header)).toEqual([
        "crdt/types/a.ts: must begin with a @module doc comment",
      ]);
    }
    expect(check({ "apps/chat/a.ts": "", "cli/a.ts": "" }, "")).toHaveLength(2);
    expect(check({ "test/a_test.ts": "f();" }, "")).toEqual([]);
  });
});
