/**
 * Installs each package in an empty project and tests its library, types, CLI and documented
 * examples. The long test suite repeats these tests on every supported runtime.
 */
import { execFileSync } from "node:child_process";
import {
  existsSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";

import { ADAPTER_SOURCES, MANIFEST, PUBLIC_MODULES } from "../../tools/entries.ts";
import type { RunResult } from "../../coordinator/observe/run_result.ts";
import { eventually } from "../support/eventually.ts";
import { freePorts } from "../support/free_ports.ts";
import { examplesOf, normalizeOutput, expectedOutputOf } from "../support/examples.ts";
import { blocksOf, linksOf, patternOf } from "../support/markdown.ts";
import { redisUrl, startRedis } from "../support/redis.ts";
import { copyProject, pack, ConsumerProject } from "../support/consumer_project.ts";
import { IS_LONG, runs } from "../support/runs.ts";

const ROOT = join(import.meta.dirname, "../..");

/** Additional Node.js versions for long test runs. The first is the oldest supported version. */
const NODE_VERSIONS = IS_LONG ? ["22.18.0", "24.2.0", "26"] : [];

/** JavaScript runtimes other than Node.js, each with the arguments needed to run a script. */
const RUNTIMES = IS_LONG ? { deno: ["run", "--allow-all"], bun: [] } : {};

/**
 * Matches the CLI, server and Redis dependencies, the adapters and their libraries. Importing the
 * library must not load any of them.
 */
const HEAVY_DEPENDENCIES =
  /node_modules\/(ioredis|bullmq|zod|commander|pino|hono|@hono|keyv|express.*|socket\.io.*)\/|\/dist\/.*adapters\//;

let file: string;
let meshFile: string;
let consumer: ConsumerProject;
let meshConsumer: ConsumerProject;
/** Like `meshConsumer`, but with the libraries that the adapters connect to. */
let adapterConsumer: ConsumerProject;
let runtimes: ConsumerProject;

beforeAll(async () => {
  const output = mkdtempSync(join(tmpdir(), "hearsay-package-"));
  writeFileSync(join(output, "notes.txt"), "unrelated");
  [file, meshFile] = await pack(output);

  consumer = await ConsumerProject.install(file);
  meshConsumer = await ConsumerProject.install(meshFile);
  adapterConsumer = await ConsumerProject.install(meshFile);
  for (const project of [consumer, adapterConsumer])
    linkPackages(
      project,
      "express",
      "@types/express-session",
      ...Object.keys(MANIFEST.peerDependencies),
    );

  const nodes = NODE_VERSIONS.map(
    (version) => `node-${version}@npm:node-linux-${process.arch}@${version}`,
  );
  runtimes = await ConsumerProject.install(...nodes, ...Object.keys(RUNTIMES));
});

afterAll(() => {
  consumer.remove();
  meshConsumer.remove();
  adapterConsumer.remove();
  runtimes.remove();
  rmSync(dirname(file), { recursive: true });
});

/** Self-contained examples that state their expected output. */
const programs = blocks("docs/mesh/library.md", "js").filter(
  (code) => exampleFileName(code) === undefined,
);

const meshExample = blocks("mesh/README.md", "js")[0]!;
const MESH_OUTPUT = normalizeOutput("blue\ncolor green b");

function blocks(page: string, ...languages: string[]): string[] {
  return blocksOf(readFileSync(join(ROOT, page), "utf8"), languages);
}

/** Returns the file name in an example's first line, such as `// counter.js`. */
function exampleFileName(code: string): string | undefined {
  return /^\/\/ (\S+\.m?[jt]s)\n/.exec(code)?.[1];
}

/** Runs a program and returns its stdout and stderr. */
async function runProgram(code: string, work: ConsumerProject, ...runtime: [string, ...string[]]) {
  work.write("program.ts", code);
  const [command, ...args] = runtime;
  const { stdout, stderr } = await work.run(command, ...args, "program.ts");
  // Node 24.2 warns about every TypeScript program, whatever it imports.
  return normalizeOutput(stdout + stderr.replace(/.*Warning: Type Stripping .*\n.*\n/, ""));
}

/** Returns the URLs of the modules that importing an entry point loads. */
async function modulesLoadedBy(entry: string, project = consumer): Promise<string[]> {
  const work = project.fresh();
  work.write(
    "program.js",
    `import { registerHooks } from "node:module";
       registerHooks({
         load(url, context, next) {
           console.log(url);
           return next(url, context);
         },
       });
       await import("${entry}");`,
  );
  const { stdout } = await work.run("node", "program.js");
  return stdout.trim().split("\n");
}

function linkNodeTypes(work: ConsumerProject): void {
  linkPackages(work, "@types", "undici-types");
}

/** Links locked packages, because a fresh installation could resolve to different versions. */
function linkPackages(work: ConsumerProject, ...names: string[]): void {
  for (const name of names) {
    const link = join(work.directory, "node_modules", name);
    mkdirSync(dirname(link), { recursive: true });
    symlinkSync(join(ROOT, "node_modules", name), link);
  }
}

/** Type-checks a program and returns the compiler's diagnostics. */
async function typeCheck(work: ConsumerProject, code: string, ...flags: string[]): Promise<string> {
  work.write("program.ts", code);
  const compiler = join(ROOT, "node_modules/typescript/bin/tsc");
  const all = "--strict --noEmit --skipLibCheck false --module nodenext --target es2024";
  return (await work.run("node", compiler, ...all.split(" "), ...flags, "program.ts")).stdout;
}

describe.each(["current", ...NODE_VERSIONS])("on Node %s", (version) => {
  const fresh = (project = consumer): ConsumerProject =>
    NODE_VERSIONS.includes(version)
      ? project.fresh(join(runtimes.directory, `node_modules/node-${version}/bin`))
      : project.fresh();

  it("the example in the README of hearsay-mesh runs", async () => {
    expect(await runProgram(meshExample, fresh(meshConsumer), "node")).toBe(MESH_OUTPUT);
  });

  it("the mesh example in the README runs", async () => {
    const code = blocks("README.md", "js").find((each) => each.includes("hearsay/mesh"))!;
    expect(await runProgram(code, fresh(), "node")).toBe("blue");
  });

  it("'hearsay mesh get' reports a mesh that does not respond", async () => {
    const args = ["mesh", "get", "a", "--peers", "127.0.0.1:9", "--timeout", "10ms"];
    const { stderr } = await fresh().run("npx", "hearsay", ...args);
    expect(stderr).toContain("hearsay: cannot get a: no response from 127.0.0.1:9\n");
  });

  it.each(programs)("docs/mesh/library.md: %s", async (code) => {
    expect(await runProgram(code, fresh(), "node")).toBe(normalizeOutput(expectedOutputOf(code)));
  });

  it("the examples in docs/workbench/nodes.md pass, and 'hearsay serve' lists their results", async () => {
    const work = fresh();
    for (const code of blocks("docs/workbench/nodes.md", "js", "ts"))
      work.write(exampleFileName(code)!, code);
    const commands = blocks("docs/workbench/nodes.md", "sh").filter((line) =>
      line.startsWith("npx"),
    );
    expect(commands.length).toBeGreaterThan(1);
    for (const line of commands) {
      const [command, ...args] = line.trim().split(" ");
      const { code, stdout } = await work.run(command!, ...args);
      expect(stdout).toMatch(/^VALID /);
      expect(code).toBe(0);
    }
    const command = join(consumer.directory, "node_modules/.bin/hearsay");
    const served = work.start([command, "serve", "--port", "0"]);
    await eventually(() => served().includes("\n"));
    const page = await fetch(/http\S+/.exec(served())![0]);
    expect(await page.text()).toContain(`${commands.length} of ${commands.length} runs`);
  });

  it("'hearsay run' finishes with a winning robot", async () => {
    const run = `package-${version.replaceAll(/\W/g, "-")}-${process.pid}`;
    const args = ["--redis", redisUrl(), "--run", run, "--robots", "3", "--json"];
    const { code, stdout } = await fresh().run("npx", "hearsay", "run", ...args);
    expect(code).toBe(0);
    const { winner, file: written } = JSON.parse(stdout) as RunResult;
    expect(winner).toMatch(/^r\d+$/);
    expect(existsSync(written!)).toBe(true);
    expect(existsSync(join(dirname(written!), "report.html"))).toBe(true);
  });

  describe("the examples in docs/simulator/programs.md", () => {
    const page = "docs/simulator/programs.md";
    const [copy, ...scripts] = blocks(page, "sh");
    const [excerpt, program] = blocks(page, "js");
    const outputs = blocks(page, "text");
    const isLiteral = IS_LONG && version === "current";

    async function withExamples(): Promise<ConsumerProject> {
      const work = fresh();
      const packages = join(consumer.directory, "node_modules");
      expect((await work.run("sh", "-c", copy!.replace("node_modules", packages))).code).toBe(0);
      return work;
    }

    it.each(["payment", "lease", "booking"].map((name, index) => [name, index] as const))(
      "%s fails, replays with the same trace, and passes once fixed",
      async (_name, index) => {
        const work = await withExamples();
        const shown = outputs[index]!.trimEnd();
        const seed = /^seed (\d+)/m.exec(shown)![1];
        const run = (line: string) =>
          work.run("sh", "-c", isLiteral ? line : line.replace(/--seeds \d+/, `--seed ${seed}`));
        const [find, replay, fix] = scripts[index]!.split("\n");
        const found = await run(isLiteral ? find! : `${find} --no-shrink`);
        const expected = isLiteral ? shown : /^seed .*…/m.exec(shown)![0] + "AssertionError";
        expect(found).toMatchObject({
          code: 1,
          stdout: expect.stringMatching(patternOf(expected)),
        });
        expect((await run(replay!)).stdout).toContain("trace matches the recording");
        expect(await run(fix!)).toMatchObject({ code: 0 });
      },
    );

    it("run in node:test", async () => {
      const work = await withExamples();
      expect(readFileSync(join(work.directory, "payment/test.mjs"), "utf8")).toContain(excerpt);
      work.write(exampleFileName(program!)!, program!);
      const { code, stdout } = await work.run("node", "--test", exampleFileName(program!)!);
      expect({ code, stdout }).toEqual({ code: 1, stdout: expect.stringContaining("charged a,") });
    });
  });

  it("'hearsay sim' simulates a range of seeds in worker threads", async () => {
    const args = ["sim", "--seeds", `1..${runs(10, 200)}`, "--swarm"];
    const { code, stdout } = await fresh().run("npx", "hearsay", ...args);
    expect(stdout).toMatch(/^violations +none$/m);
    expect(code).toBe(0);
  });
});

it.runIf(IS_LONG)("the vitest examples in docs/workbench/testing.md pass", async () => {
  const work = consumer.fresh();
  linkPackages(work, "vitest");
  for (const code of blocks("docs/workbench/testing.md", "ts"))
    work.write(exampleFileName(code)!, code);
  const primary = await startRedis({ extraArgs: ["--repl-diskless-sync-delay", "0"] });
  const replica = await startRedis({ extraArgs: ["--replicaof", "127.0.0.1", `${primary.port}`] });
  const env = [`PRIMARY_URL=${primary.url}`, `REPLICA_URL=${replica.url}`, "NO_COLOR=1"];
  const vitest = ["node", "node_modules/vitest/vitest.mjs", "run", "--testTimeout=120000"];
  const { code, stdout, stderr } = await work.run("env", ...env, ...vitest);
  expect(stdout + stderr).toContain("5 passed (5)");
  expect(code).toBe(0);
});

describe.each([
  { name: "hearsay", bytesMax: 6e6 },
  { name: "hearsay-mesh", bytesMax: 1e6 },
])("the $name package", ({ name, bytesMax }) => {
  const project = (): ConsumerProject => (name === "hearsay" ? consumer : meshConsumer);
  const pathOf = (path: string): string => join(project().directory, "node_modules", name, path);
  const files = (pattern: string): string[] => globSync(pattern, { cwd: pathOf("") });

  it(`unpacks to less than ${bytesMax} bytes, without source maps`, () => {
    const sizes = files("**/*.*").map((path) => statSync(pathOf(path)).size);
    expect(sizes.reduce((sum, size) => sum + size)).toBeLessThan(bytesMax);
    const mapped = files("**/*.{js,map}").filter(
      (path) =>
        path.endsWith(".map") ||
        /^\/\/# sourceMappingURL/m.test(readFileSync(pathOf(path), "utf8")),
    );
    expect(mapped).toEqual([]);
  });

  it("exports a manifest that can be published and runs no script", () => {
    const manifest: unknown = createRequire(`${project().directory}/`)(`${name}/package.json`);
    expect(manifest).toMatchObject({
      name,
      engines: { node: expect.stringMatching(/^\^22\.18\./) },
    });
    for (const field of ["private", "scripts"]) expect(manifest).not.toHaveProperty(field);
  });

  it("has no Compose file, which would need a clone", () => {
    expect(existsSync(pathOf("docker-compose.yml"))).toBe(false);
  });

  it("has no link to a file that it lacks", () => {
    const dead = files("**/*.md").flatMap((page) =>
      linksOf(readFileSync(pathOf(page), "utf8")).filter(
        (link) =>
          !/^([a-z]+:|#)/.test(link) &&
          !existsSync(pathOf(join(dirname(page), link.split("#")[0]!))),
      ),
    );
    expect(dead).toEqual([]);
  });

  it.runIf(IS_LONG).each([
    "npx --yes publint@0.3.25 --strict",
    "npx --yes @arethetypeswrong/cli@0.18.5 --profile esm-only",
    // With --force, npm does not look up whether this version has been published.
    "npm publish --dry-run --force",
  ])("passes %s", async (line) => {
    const [command, ...args] = line.split(" ");
    const tarball = name === "hearsay" ? file : meshFile;
    expect(await project().run(command!, ...args, tarball)).toMatchObject({ code: 0 });
  });
});

it.runIf(IS_LONG)(
  "both packages name the required version if they are imported on Node 20",
  async () => {
    const old = await ConsumerProject.install(`node-linux-${process.arch}@20`);
    onTestFinished(() => old.remove());
    const bin = join(old.directory, `node_modules/node-linux-${process.arch}/bin`);
    for (const [project, entry] of [
      [consumer, "hearsay/mesh"],
      [meshConsumer, "hearsay-mesh"],
    ] as const) {
      const { stderr } = await project.fresh(bin).run("node", "--eval", `import("${entry}")`);
      expect(stderr).toContain("Error: cannot load the mesh: Node 22.18 or newer is required");
    }
  },
);

it("hearsay-mesh installs as one package, whose types need only @types/node", async () => {
  expect(globSync("node_modules/*", { cwd: meshConsumer.directory })).toHaveLength(1);
  const work = meshConsumer.fresh();
  linkNodeTypes(work);
  const code = `${meshExample}
    // @ts-expect-error: a key is a string.
    a.get(1);`;
  expect(await typeCheck(work, code, "--types", "node")).toBe("");
});

describe.each([
  { name: "hearsay", meshEntry: "hearsay/mesh" },
  { name: "hearsay-mesh", meshEntry: "hearsay-mesh" },
])("the adapters of $name", ({ name, meshEntry }) => {
  const project = (): ConsumerProject => (name === "hearsay" ? consumer : adapterConsumer);
  const libraries = Object.keys(ADAPTER_SOURCES).map((entry) => entry.slice("./".length));

  it("run and type-check as shown in docs/mesh/adapters.md", async () => {
    const work = project().fresh();
    linkNodeTypes(work);
    const code = adapterProgram().replaceAll('"hearsay-mesh"', `"${meshEntry}"`);
    const program = code.replaceAll('"hearsay-mesh/', `"${name}/`);
    for (const library of libraries) expect(program).toContain(`"${name}/${library}"`);
    expect(await runProgram(program, work, "node")).toBe(normalizeOutput(expectedOutputOf(code)));
    expect(await typeCheck(work, program, "--types", "node")).toBe("");
  });

  it("can be required, and throw the mesh's own error classes", async () => {
    const work = project().fresh();
    work.write(
      "program.cjs",
      `${libraries.map((library) => `require("${name}/${library}");`).join("")}
      try {
        require("${name}/keyv").createKeyv(undefined, { ttl: NaN });
      } catch (error) {
        console.log(error instanceof require("${meshEntry}").InvalidValueError);
      }`,
    );
    expect(await work.run("node", "program.cjs")).toMatchObject({ code: 0, stdout: "true\n" });
  });

  it("declare their libraries as optional peer dependencies", () => {
    const manifest = createRequire(`${project().directory}/`)(
      `${name}/package.json`,
    ) as typeof MANIFEST;
    const peers = Object.keys(manifest.peerDependencies);
    expect(peers).toEqual(expect.arrayContaining(libraries));
    for (const peer of peers)
      expect(manifest.peerDependenciesMeta[peer]).toEqual({ optional: true });
  });
});

/** Returns a program that runs every snippet of docs/mesh/adapters.md and then serves a request. */
function adapterProgram(): string {
  const snippets = blocks("docs/mesh/adapters.md", "js");
  const IMPORTS = /^import .*\n/gm;
  return `import { once } from "node:events";
    import express from "express";
    import { Mesh } from "hearsay-mesh";
    ${[...new Set(snippets.join("").match(IMPORTS))].join("")}
    const mesh = await Mesh.open();
    const app = express();
    const server = app.listen(0, "127.0.0.1");
    await once(server, "listening");
    ${snippets.map((snippet) => `{\n${snippet.replaceAll(IMPORTS, "")}}`).join("\n")}
    app.get("/", (_request, response) => response.end());
    const { port } = server.address() as { port: number };
    console.log((await fetch(\`http://127.0.0.1:\${port}\`)).status); // 200
    server.close();
    await mesh.close();`;
}

it("hearsay-mesh loads no adapter, and an adapter names its missing library", async () => {
  const loaded = await modulesLoadedBy("hearsay-mesh", adapterConsumer);
  expect(loaded.filter((url) => url.startsWith("file:"))).toEqual([
    expect.stringMatching(/hearsay-mesh\/dist\/mod\.js$/),
  ]);
  const { stderr } = await meshConsumer.run("node", "--eval", 'import("hearsay-mesh/keyv")');
  expect(stderr).toContain("Cannot find package 'keyv'");
});

it.runIf(IS_LONG)("the adapters work with the oldest libraries in their peer ranges", async () => {
  const oldest = Object.entries(MANIFEST.peerDependencies).map(
    ([library, range]) => `${library}@${/[\d.]+/.exec(range)![0]}`,
  );
  const project = await ConsumerProject.install(meshFile, "express@4", ...oldest);
  onTestFinished(() => project.remove());
  const code = adapterProgram();
  expect(await runProgram(code, project, "node")).toBe(normalizeOutput(expectedOutputOf(code)));
});

// The suite is not a dev dependency, because it needs Keyv 5, a second vitest and a native sqlite3.
it.runIf(IS_LONG)("MeshKeyvStore passes Keyv's conformance suite", async () => {
  const packages = [meshFile, "keyv@5.6.0", "@keyv/test-suite@2.1.2"];
  const project = await ConsumerProject.install("--ignore-scripts", ...packages);
  onTestFinished(() => project.remove());
  const suite = readFileSync(join(ROOT, "test/mesh/adapters/keyv_suite.mjs"), "utf8");
  project.write("keyv.test.js", suite);
  const { code, stdout, stderr } = await project.run("env", "NO_COLOR=1", "npx", "vitest", "run");
  expect(stdout + stderr).toContain("47 passed (47)");
  expect(code).toBe(0);
  const work = project.fresh();
  linkNodeTypes(work);
  const program = `import { Mesh } from "hearsay-mesh";
    import { createKeyv, MeshKeyvStore } from "hearsay-mesh/keyv";
    import { Keyv } from "keyv";
    const mesh = await Mesh.open();
    export const caches: Keyv[] = [createKeyv(mesh), new Keyv(new MeshKeyvStore(mesh))];`;
  expect(await typeCheck(work, program, "--types", "node")).toBe("");
});

it("the installed command prints the package's version and its playground's path", async () => {
  const work = consumer.fresh();
  expect((await work.run("npx", "hearsay", "--version")).stdout).toBe(`${MANIFEST.version}\n`);
  const { stdout } = await work.run("npx", "hearsay", "--help");
  expect(existsSync(resolve(work.directory, /\S+playground\.html/.exec(stdout)![0]))).toBe(true);
});

it("creating the tarball does not delete unrelated files in the output directory", () => {
  expect(readFileSync(join(dirname(file), "notes.txt"), "utf8")).toBe("unrelated");
});

it("in a git checkout, package imports resolve to the sources even if dist/ exists", () => {
  const code = `const [entry, source] = [await import("hearsay/mesh"), await import("./mesh/mod.ts")];
    process.stdout.write(String(entry.Mesh === source.Mesh));`;
  expect(existsSync(join(ROOT, "dist/mesh/mod.js"))).toBe(true);
  expect(execFileSync(process.execPath, ["--eval", code], { cwd: ROOT, encoding: "utf8" })).toBe(
    "true",
  );
});

it.runIf(IS_LONG)("installs the CLI and library from a git URL without dev tools", async () => {
  const cwd = copyProject();
  const config = ["user.name=test", "user.email=test@example.com", "commit.gpgsign=false"].flatMap(
    (setting) => ["-c", setting],
  );
  for (const command of ["init -q", "add .", "commit -qm test"])
    execFileSync("git", [...config, ...command.split(" ")], { cwd });
  const project = await ConsumerProject.install(`git+file://${cwd}`);
  onTestFinished(() => project.remove());
  expect(await project.run("npx", "hearsay", "--version")).toMatchObject({ code: 0 });
  const code = `import { Mesh } from "hearsay/mesh"; console.log(typeof Mesh.open);`;
  expect(await runProgram(code, project, "node")).toBe("function");
  expect(project.installedBytes).toBeLessThan(60e6);
});

it("the installed command downloads Redis only with --download-redis", async () => {
  const work = consumer.fresh();
  const env = [
    `PATH=${work.directory}`,
    `XDG_CACHE_HOME=${work.directory}`,
    "HEARSAY_REDIS_PRIVATE=1",
  ];
  const run = [
    ...env,
    process.execPath,
    join(consumer.directory, "node_modules/.bin/hearsay"),
    "run",
  ];
  const refused = await work.run("env", ...run);
  expect(refused).toMatchObject({ code: 1, stderr: expect.stringContaining("--download-redis") });
  // PATH is empty, so the download fails because no package manager can be found.
  const attempted = await work.run("env", ...run, "--download-redis");
  expect(attempted.stderr).toContain("apt");
  expect(attempted.stderr).not.toContain("--download-redis");
});

describe.each(Object.entries(RUNTIMES))("on %s", (name, args) => {
  it("the example in the README of hearsay-mesh runs", async () => {
    const runtime = join(runtimes.directory, "node_modules/.bin", name);
    expect(await runProgram(meshExample, meshConsumer.fresh(), runtime, ...args)).toBe(MESH_OUTPUT);
  });

  it.each(programs)("docs/mesh/library.md: %s", async (code) => {
    const runtime = join(runtimes.directory, "node_modules/.bin", name);
    expect(await runProgram(code, consumer.fresh(), runtime, ...args)).toBe(
      normalizeOutput(expectedOutputOf(code)),
    );
  });
});

it.each(["votes.js", "redis_votes.js"])(
  "%s from docs/mesh/library.md converges across two processes",
  async (name) => {
    const work = consumer.fresh();
    const page = readFileSync(join(ROOT, "docs/mesh/library.md"), "utf8");
    const code = blocksOf(page, ["js"]).find((each) => exampleFileName(each) === name)!;
    work.write(name, code.replaceAll("votes:inbox", `${work.directory}:inbox`));
    const lines = blocksOf(page, ["sh"]).find((each) => each.startsWith(`node ${name}`))!;
    const [first, second] = await freePorts(2);
    const votes = lines
      .replaceAll("5001", String(first))
      .replaceAll("5002", String(second))
      .split("&")
      .map((line) => work.start(line.trim().split(" ").slice(1), { REDIS_URL: redisUrl() }));
    await eventually(() => votes.every((printed) => printed().length >= 2));
    expect(votes.map((printed) => printed())).toEqual(["2\n", "2\n"]);
  },
);

describe("type declarations under strict compiler settings", () => {
  it("the main entry point's declarations compile without @types/node", async () => {
    const code = `import { type Gossip, GSet, MemoryNetwork, replicate } from "hearsay";
      const network = new MemoryNetwork();
      export const gossip: Gossip = replicate(new GSet(), network.transport("a"), ["b"]);
      // @ts-expect-error: not a CRDT.
      replicate({}, network.transport("a"), []);`;
    expect(await typeCheck(consumer.fresh(), code)).toBe("");
  });

  it("the type declarations of every entry point compile when @types/node is installed", async () => {
    const work = consumer.fresh();
    linkNodeTypes(work);
    const code = `import type { NodeProgram } from "hearsay/node";
      import { simulate } from "hearsay/simulation";
      export { RedisStreamsTransport } from "hearsay/redis";
      export { HttpTransport } from "hearsay/http";
      export { checkHistory, testNode } from "hearsay/testing";
      export { openUdpTransport } from "hearsay/udp";
      import { Mesh } from "hearsay/mesh";
      interface Flag { readonly on: boolean }
      const mesh = await Mesh.open({ id: "a" });
      const flag: Flag = { on: true };
      mesh.set("a flag", flag);
      export const isOn: boolean | undefined = mesh.map<Flag>("flags").get("a")?.on;
      export const echo: NodeProgram = (node) =>
        node.on("echo", ({ body }) => ({ type: "echo_ok", echo: body["echo"] }));
      // @ts-expect-error: a host runs a file, not a function.
      await simulate({}, (sim) => sim.host("a", () => {}));`;
    expect(await typeCheck(work, code, "--types", "node")).toBe("");
  });
});

it("runs the examples in the published type declarations", async () => {
  const installed = join(consumer.directory, "node_modules/hearsay/dist");
  const examples = PUBLIC_MODULES.flatMap((module) => {
    const path = join(installed, module.replace(/ts$/, "d.ts"));
    // The package omits the declarations that no entry point imports.
    return existsSync(path) ? examplesOf(path, readFileSync(path, "utf8")) : [];
  });
  expect(examples.length).toBeGreaterThan(20);
  const outputs = examples.map(({ code }) => runProgram(code, consumer.fresh(), "node"));
  expect(await Promise.all(outputs)).toEqual(examples.map(({ prints }) => normalizeOutput(prints)));
});

it.each([
  "hearsay",
  "hearsay/http",
  "hearsay/mesh",
  "hearsay/node",
  "hearsay/redis",
  "hearsay/simulation",
  "hearsay/testing",
  "hearsay/udp",
])("importing %s loads no adapter and no CLI, server or Redis dependency", async (entry) => {
  const loaded = await modulesLoadedBy(entry);
  expect(loaded.some((url) => url.includes("node_modules/hearsay/"))).toBe(true);
  expect(loaded.filter((url) => HEAVY_DEPENDENCIES.test(url))).toEqual([]);
  // The runtime is the only code that uses private Node.js APIs.
  const hasRuntime = loaded.some((url) => url.includes("/simulator/program/runtime/"));
  expect(hasRuntime).toBe(entry === "hearsay/simulation");
});

it("importing hearsay/mesh loads at most 8 files", async () => {
  const files = (await modulesLoadedBy("hearsay/mesh")).filter((url) => url.startsWith("file:"));
  expect(files.length).toBeLessThanOrEqual(8);
});

it("bundled classes are shared by entry points and require(), and keep their names", async () => {
  const code = `import { createRequire } from "node:module";
    import { InvalidValueError } from "hearsay";
    const { Mesh } = createRequire(import.meta.url)("hearsay/mesh");
    const error = await Mesh.open({ unknown: true }).catch((error) => error);
    console.log(error instanceof InvalidValueError, error.stack);`;
  expect(await runProgram(code, consumer.fresh(), "node")).toMatch(/^true .*at Mesh\.open /s);
});
