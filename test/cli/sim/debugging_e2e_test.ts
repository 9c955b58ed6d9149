/** Tests what `hearsay sim FILE` offers for debugging: stacks, loaders, replays and breakpoints. */
import { execFile, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { SourceMap } from "node:module";
import { dirname, join } from "node:path";
import { pathToFileURL } from "node:url";
import { expect, onTestFinished, test } from "vitest";
import { simulate } from "../../../workbench/programs/mod.ts";
import { ROOT } from "../../../tools/entries.ts";
import { writeProgram } from "../../workbench/programs/programs.ts";
import { eventually } from "../../support/eventually.ts";

const SIM = [join(ROOT, "bin/hearsay.mjs"), "sim"];
const TSX = `--import ${pathToFileURL(join(ROOT, "node_modules/tsx/dist/loader.mjs")).href}`;

/** A program that Node.js cannot run by stripping types. It throws at orders.ts:7:11. */
const TYPESCRIPT = {
  "test.ts": `import { State } from "./orders.js";
export default async (sim: Record<string, Function>) =>
  sim.host("app", (await sim.import("./limits.js")).default, { args: [State[0]] });`,
  "app.ts": `import { Order } from "./orders.js";
import { DELAY_MS } from "@shop/limits";
setTimeout(function checkOut() {
  new Order("größe").pay();
}, DELAY_MS);`,
  "orders.ts": `export enum State { Open, Paid }
export let count = 0;
export class Order {
  constructor(private readonly id: string) { count++; count++; }
  pay(): void {
    debugger;
    throw new Error(this.id + " is " + State[State.Open]);
  }
}`,
  "limits.ts":
    'export { DELAY_MS } from "./limits_data.json"; export default "./app.ts" as string;',
  "limits_data.json": '{ "DELAY_MS": 100 }',
  "tsconfig.json": '{ "compilerOptions": { "paths": { "@shop/*": ["./*"] } } }',
};

/** Writes a project, and returns a function that runs `hearsay sim` in it. */
function project(files: Readonly<Record<string, string>>, NODE_OPTIONS = "") {
  const options = { cwd: dirname(writeProgram(files)), env: { ...process.env, NODE_OPTIONS } };
  const sim = (args: string) =>
    new Promise<{ code: unknown; text: string }>((resolve) => {
      execFile(process.execPath, [...SIM, ...args.split(" ")], options, (error, stdout, stderr) =>
        resolve({ code: error?.code ?? 0, text: stdout + stderr }),
      );
    });
  return { sim, options };
}

test("a failure and its replay show the stack and the causes, through source maps", async () => {
  const { sim } = project({
    "test.mjs": `export default (sim) => sim.host("app", "./dist/app.mjs");`,
    "dist/app.mjs": `import { markPaid } from "orders";
function checkOut() { try { markPaid(); } catch (cause) {
throw new Error("größe", { cause }); } }
setTimeout(checkOut, 100);
//# sourceMappingURL=app.mjs.map`,
    "dist/app.mjs.map":
      '{"version":3,"sources":["../app.ts"],"names":[],"mappings":"AAUA;AACA;AACA"}',
    "node_modules/orders/index.js": "exports.markPaid = (order) => order.paid;",
  });
  const stack = [
    "    at Timeout.checkOut (app.ts:13:1)",
    "  caused by TypeError: Cannot read properties of undefined (reading 'paid')",
    "    at exports.markPaid (node_modules/orders/index.js:1:37)",
    "    at Timeout.checkOut (app.ts:12:1)",
  ];
  for (const args of ["test.mjs --save-failure failure.json", "--replay failure.json"]) {
    const { text } = await sim(args);
    expect(text).toContain("on app (app.ts:13)");
    expect(text.replaceAll(" [as _onTimeout]", "")).toContain(stack.join("\n"));
  }
  expect(JSON.parse((await sim("test.mjs --json")).text).stack).toHaveLength(stack.length);
});

test.each(["module", "commonjs"])("TypeScript in a %s package runs through tsx", async (type) => {
  const { sim } = project({ ...TYPESCRIPT, "package.json": JSON.stringify({ type }) }, TSX);
  const { code, text } = await sim("test.ts");
  expect(text).toMatch(/größe is Open\n +at Order.pay \(orders.ts:7:11\)\n.*checkOut.*app.ts:4:22/);
  expect(code).toBe(1);
});

test.each(["module", "commonjs"])("a node in a %s package runs through tsx", (type) => {
  const source = `enum Reply { Ok = "echo_ok" }
    if (process.env.READS_CLOCK) Date.now();
    export default (node) => node.on("echo", ({ body }) => ({ type: Reply.Ok, echo: body.echo }));`;
  const { options } = project({ "echo.ts": source, "package.json": JSON.stringify({ type }) }, TSX);
  const args = [SIM[0]!, ..."glomers --only 1 --module echo.ts".split(" ")];
  const run = (READS_CLOCK: string) =>
    spawnSync(process.execPath, args, {
      ...options,
      env: { ...options.env, READS_CLOCK },
      encoding: "utf8",
    });
  expect(run("")).toMatchObject({ status: 0, stdout: expect.stringContaining("valid") });
  expect(run("1").stderr).toMatch(/Date.now must not be used.*echo.ts:2/);
});

test("TypeScript without a loader is refused with the way to add one", async () => {
  expect(await project(TYPESCRIPT).sim("test.ts")).toEqual({
    code: 2,
    text: expect.stringContaining('NODE_OPTIONS="--import tsx"'),
  });
});

test("a debugger stops once in a replay, at the line of the original source", async () => {
  const { sim, options } = project({ ...TYPESCRIPT, "package.json": '{"type":"module"}' }, TSX);
  await sim("test.ts --save-failure failure.json");
  const args = ["--inspect-wait=0", ...SIM, "--replay", "failure.json"];
  const child = spawn(process.execPath, args, options);
  onTestFinished(() => void child.kill("SIGKILL"));
  let output = "";
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (text) => (output += text));
  await eventually(() => /ws:\S+\n/.test(output));
  const socket = new WebSocket(/ws:\S+/.exec(output)![0]);
  const send = (method: string) => socket.send(JSON.stringify({ id: 1, method }));
  const maps = new Map<string, string>();
  const stops: object[] = [];
  socket.addEventListener("message", ({ data }) => {
    const { method, params } = JSON.parse(data);
    if (method === "Debugger.scriptParsed") maps.set(params.scriptId, params.sourceMapURL);
    if (method === "Runtime.executionContextDestroyed") socket.close();
    if (method !== "Debugger.paused") return;
    const { scriptId, lineNumber, columnNumber } = params.callFrames[0].location;
    const map = new SourceMap(JSON.parse(atob(maps.get(scriptId)!.split(",")[1]!)));
    stops.push(map.findOrigin(lineNumber + 1, columnNumber + 1));
    send("Debugger.resume");
  });
  await once(socket, "open");
  for (const method of ["Runtime.enable", "Debugger.enable", "Runtime.runIfWaitingForDebugger"])
    send(method);
  await once(child, "close");
  expect(stops).toMatchObject([{ fileName: expect.stringMatching(/orders.ts$/), lineNumber: 6 }]);
  expect(output).toContain("trace matches the recording");
});

test("a replay and a trace run the test once", async () => {
  const { sim, options } = project({
    "test.mjs": `export default () => { console.log("a run"); throw new Error("failed"); };`,
  });
  await sim("test.mjs --save-failure failure.json");
  for (const args of ["--replay failure.json", "test.mjs --trace"])
    expect((await sim(args)).text.match(/a run/g)).toHaveLength(1);
  let runCount = 0;
  const replayed = simulate({ replay: join(options.cwd, "failure.json") }, () => {
    throw new Error(`run ${++runCount}`);
  });
  await expect(replayed).rejects.toThrow(/run 1\n +at .*debugging_e2e_test.ts/);
  expect(runCount).toBe(1);
});

test("a failure names the client that threw, although the test function awaited it", async () => {
  const running = simulate({ out: false }, (sim) => sim.client("shop", () => JSON.parse("")));
  await expect(running).rejects.toThrow("failed at 0 ms on shop");
});

test("--timeout sets the limit on virtual time, and a replay keeps it", async () => {
  const { sim } = project({ "test.mjs": "export default (sim) => sim.sleep(15 * 60_000);" });
  expect(await sim("test.mjs --timeout 16m")).toMatchObject({ code: 0 });
  expect(await sim("test.mjs --timeout 16m --trace")).toMatchObject({ code: 0 });
  await sim("test.mjs --timeout 14m --save-failure failure.json");
  expect((await sim("--replay failure.json")).text).toMatch(/in 840,000 ms .* set --timeout/);
});

test.each([
  [Infinity, /seeded faults, shrunk in \d+ attempts:/],
  [6, /seeded faults \(shrinking was cut short after 2 attempts\):/],
])("a failure that may run %d times reports %s", async (runsMax, title) => {
  const controller = new AbortController();
  let runCount = 0;
  const running = simulate({ out: false, signal: controller.signal }, async (sim) => {
    if (++runCount === runsMax) controller.abort();
    const client = sim.client("c", async () => {
      for (let i = 0; i < 100; i++) await sim.sleep(10);
      if (sim.nowMs() > 1010) throw new Error("too slow");
    });
    await Promise.all([client, sim.injectFaults({ durationMs: 1000, kinds: ["pause"] })]);
  });
  await expect(running).rejects.toThrow(title);
});

test("keeps the original faults if the shrunk failure does not repeat exactly", async () => {
  let runCount = 0;
  const running = simulate({ out: false }, async (sim) => {
    // The first four runs check the seed itself.
    sim.note(String(Math.max(4, ++runCount)));
    await Promise.all([sim.client("c", () => {}), sim.injectFaults({ durationMs: 100 })]);
    throw new Error("failed");
  });
  await expect(running).rejects.toThrow(/cut short.*\n  1\. /);
});
