/**
 * Goal: what is published works for somebody who has nothing else: the library, nodes, the command, and
 * everything that its pages show. Long runs try it with every runtime that it is for.
 */
import { existsSync, readFileSync, rmSync, symlinkSync } from "node:fs";
import { dirname, join } from "node:path";
import { afterAll, beforeAll, describe, expect, inject, it } from "vitest";

import { PUBLIC_MODULES } from "../../tools/entries.ts";
import type { RunResult } from "../../coordinator/run/observe/run_result.ts";
import { eventually } from "../support/eventually.ts";
import { freePorts } from "../support/free_ports.ts";
import { examplesOf, plain, printsOf } from "../support/examples.ts";
import { blocksOf } from "../support/markdown.ts";
import { redisUrl } from "../support/redis.ts";
import { packed, Stranger } from "../support/stranger.ts";

const ROOT = join(import.meta.dirname, "../..");

/** As npm has them. The first is the oldest that package.json allows. */
const NODES = inject("isLong") ? ["22.18.0", "24", "26"] : [];

/** What else runs the library, and how. */
const RUNTIMES = inject("isLong") ? { deno: ["run", "--allow-all"], bun: [] } : {};

/** Packages of the command line, of servers and of Redis, which programs must not load that want none of it. */
const HEAVY = /node_modules\/(ioredis|bullmq|zod|commander|pino|hono|@hono)\//;

let file: string;
let stranger: Stranger;
let runtimes: Stranger;

beforeAll(async () => {
  file = await packed();
  const beganMs = performance.now();
  stranger = await Stranger.install(file);
  const seconds = ((performance.now() - beganMs) / 1000).toFixed(1);
  const megabytes = (stranger.installedBytes / 1e6).toFixed(1);
  console.log(`npm install hearsay: ${megabytes} MB in ${seconds} s`);
  const nodes = NODES.map((version) => `node-${version}@npm:node-linux-${process.arch}@${version}`);
  runtimes = await Stranger.install(...nodes, ...Object.keys(RUNTIMES));
});

afterAll(() => {
  stranger.remove();
  runtimes.remove();
  rmSync(dirname(file), { recursive: true });
});

/** The programs of a page that say what they print. */
const programs = blocks("docs/library.md", "js").filter((code) => nameOf(code) === undefined);

function blocks(page: string, ...languages: string[]): string[] {
  return blocksOf(readFileSync(join(ROOT, page), "utf8"), languages);
}

/** The name that a program has in its first line, `// counter.js`. */
function nameOf(code: string): string | undefined {
  return /^\/\/ (\S+\.m?[jt]s)\n/.exec(code)?.[1];
}

/** What a program prints, on either stream. */
async function outputOf(code: string, work: Stranger, ...runtime: [string, ...string[]]) {
  work.write("program.ts", code);
  const [command, ...args] = runtime;
  const { stdout, stderr } = await work.run(command, ...args, "program.ts");
  return plain(stdout + stderr);
}

/** What the compiler says. */
async function complaints(work: Stranger, code: string, ...flags: string[]): Promise<string> {
  work.write("program.ts", code);
  const compiler = join(ROOT, "node_modules/typescript/bin/tsc");
  const all = "--strict --noEmit --skipLibCheck false --module nodenext --target es2024";
  return (await work.run("node", compiler, ...all.split(" "), ...flags, "program.ts")).stdout;
}

describe.each(["of these tests", ...NODES])("on the Node %s", (version) => {
  const fresh = (): Stranger =>
    NODES.includes(version)
      ? stranger.fresh(join(runtimes.directory, `node_modules/node-${version}/bin`))
      : stranger.fresh();

  it.each(programs)("docs/library.md: %s", async (code) => {
    expect(await outputOf(code, fresh(), "node")).toBe(plain(printsOf(code)));
  });

  it("docs/nodes.md shows nodes that pass their tests, and hearsay serve shows these", async () => {
    const work = fresh();
    for (const code of blocks("docs/nodes.md", "js", "ts")) work.write(nameOf(code)!, code);
    const commands = blocks("docs/nodes.md", "sh").filter((line) => line.startsWith("npx"));
    expect(commands.length).toBeGreaterThan(1);
    for (const line of commands) {
      const [command, ...args] = line.trim().split(" ");
      const { code, stdout } = await work.run(command!, ...args);
      expect(stdout).toMatch(/^VALID /);
      expect(code).toBe(0);
    }
    const command = join(stranger.directory, "node_modules/.bin/hearsay");
    const served = work.start([command, "serve", "--port", "0"]);
    await eventually(() => served().includes("\n"));
    const page = await fetch(/http\S+/.exec(served())![0]);
    expect(await page.text()).toContain(`${commands.length} of ${commands.length} runs`);
  });

  it("hearsay run finds a winner", async () => {
    const run = `package-${version.replaceAll(/\W/g, "-")}-${process.pid}`;
    const args = ["--redis", redisUrl, "--run", run, "--json"];
    const { code, stdout } = await fresh().run("npx", "hearsay", "run", ...args);
    expect(code).toBe(0);
    const { winner, file: written } = JSON.parse(stdout) as RunResult;
    expect(winner).toMatch(/^r\d+$/);
    expect(existsSync(written!)).toBe(true);
  });

  it("hearsay sim finds the bug in the system of docs/systems.md", async () => {
    const work = fresh();
    work.write("counter.ts", readFileSync(join(ROOT, "docs/examples/counter.ts"), "utf8"));
    const args = ["sim", "--system", "counter.ts", "--swarm", "--seeds", "1..100"];
    const { code, stdout } = await work.run("npx", "hearsay", ...args);
    expect(stdout).toMatch(/^smallest .* every_addition_counts /m);
    expect(code).toBe(1);
  });

  it("hearsay sim simulates on all cores", async () => {
    const args = ["sim", "--seeds", "1..200", "--swarm"];
    const { code, stdout } = await fresh().run("npx", "hearsay", ...args);
    expect(stdout).toMatch(/^violations +none$/m);
    expect(code).toBe(0);
  });
});

describe.each(Object.entries(RUNTIMES))("on %s", (name, args) => {
  it.each(programs)("docs/library.md: %s", async (code) => {
    const runtime = join(runtimes.directory, "node_modules/.bin", name);
    expect(await outputOf(code, stranger.fresh(), runtime, ...args)).toBe(plain(printsOf(code)));
  });
});

it.each(["votes.js", "redis_votes.js"])(
  "%s of docs/library.md counts in two processes",
  async (name) => {
    const work = stranger.fresh();
    const page = readFileSync(join(ROOT, "docs/library.md"), "utf8");
    const code = blocksOf(page, ["js"]).find((each) => nameOf(each) === name)!;
    work.write(name, code.replaceAll("votes:inbox", `${work.directory}:inbox`));
    const lines = blocksOf(page, ["sh"]).find((each) => each.startsWith(`node ${name}`))!;
    const [first, second] = await freePorts(2);
    const votes = lines
      .replaceAll("5001", String(first))
      .replaceAll("5002", String(second))
      .split("&")
      .map((line) => work.start(line.trim().split(" ").slice(1), { REDIS_URL: redisUrl }));
    await eventually(() => votes.every((printed) => printed().length >= 2));
    expect(votes.map((printed) => printed())).toEqual(["2\n", "2\n"]);
  },
);

describe("types, for strict programs that check those of packages, too", () => {
  it("of hearsay are right, and need no others", async () => {
    const code = `import { type Gossip, GSet, MemoryNetwork, replicate } from "hearsay";
      const network = new MemoryNetwork();
      export const gossip: Gossip = replicate(new GSet(), network.transport("a"), ["b"]);
      // @ts-expect-error: it is no state.
      replicate({}, network.transport("a"), []);`;
    expect(await complaints(stranger.fresh(), code)).toBe("");
  });

  it("of all entries are right with those of Node", async () => {
    const work = stranger.fresh();
    work.write("node_modules/.keep", "");
    for (const name of ["@types", "undici-types"])
      symlinkSync(join(ROOT, "node_modules", name), join(work.directory, "node_modules", name));
    const code = `import type { NodeProgram } from "hearsay/node";
      import { DEFAULT_SCENARIO, simulateSystem } from "hearsay/simulation";
      export { RedisStreamsTransport } from "hearsay/redis";
      export { HttpTransport } from "hearsay/http";
      export { openUdpTransport } from "hearsay/udp";
      import { Mesh } from "hearsay/mesh";
      interface Flag { readonly on: boolean }
      const mesh = await Mesh.open({ id: "a" });
      const flag: Flag = { on: true };
      mesh.set("a flag", flag);
      export const isOn: boolean | undefined = mesh.map<Flag>("flags").get("a")?.on;
      export const echo: NodeProgram = (node) =>
        node.on("echo", ({ body }) => ({ type: "echo_ok", echo: body["echo"] }));
      // @ts-expect-error: it is no system.
      simulateSystem({})(DEFAULT_SCENARIO);`;
    expect(await complaints(work, code, "--types", "node")).toBe("");
  });
});

it("runs the examples that an editor shows", async () => {
  const installed = join(stranger.directory, "node_modules/hearsay");
  const examples = PUBLIC_MODULES.flatMap((module) => {
    const path = join(installed, module.replace(/ts$/, "d.ts"));
    return examplesOf(path, readFileSync(path, "utf8"));
  });
  expect(examples.length).toBeGreaterThan(20);
  const outputs = examples.map(({ code }) => outputOf(code, stranger.fresh(), "node"));
  expect(await Promise.all(outputs)).toEqual(examples.map(({ prints }) => plain(prints)));
});

it.each([
  "hearsay",
  "hearsay/http",
  "hearsay/mesh",
  "hearsay/node",
  "hearsay/redis",
  "hearsay/simulation",
  "hearsay/udp",
])("importing %s loads no more than it needs", async (entry) => {
  const work = stranger.fresh();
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
  const loaded = stdout.trim().split("\n");
  expect(loaded.some((url) => url.includes("node_modules/hearsay/"))).toBe(true);
  expect(loaded.filter((url) => HEAVY.test(url))).toEqual([]);
});
