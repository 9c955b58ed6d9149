/** Tests the readiness of real scores servers whose seeds are on other simulated machines. */
import { createServer } from "node:http";
import { expect, test } from "vitest";

import type { Simulation } from "../../../workbench/programs/mod.ts";
import { runProgram } from "../../../workbench/programs/run.ts";

const ROOT = new URL("../../../", import.meta.url);

/** Virtual time after which a node that is going to be ready has become so. */
const SETTLE_MS = 30_000;

async function run(program: (sim: Simulation) => Promise<void>): Promise<void> {
  expect((await runProgram(program, { seed: "1" })).failure).toBeUndefined();
}

/** Starts a node, and returns the lines that it has printed after it has had time to join. */
async function start(sim: Simulation, node: string, flags: string): Promise<string[]> {
  const lines: string[] = [];
  await sim.host(node, new URL("bin/hearsay.mjs", ROOT), {
    args: `scores --id ${node} --bind 0.0.0.0:8081 --insecure ${flags}`.split(" "),
    readOnly: [ROOT],
    onOutput: (line) => void lines.push(line),
  });
  await sim.sleep(SETTLE_MS);
  return lines;
}

async function healthOf(node: string): Promise<unknown> {
  const response = await fetch(`http://${node}:8081/health`);
  return { code: response.status, ...((await response.json()) as object) };
}

/** Starts a machine that refuses connections to port 8081. */
function startIdleMachine(sim: Simulation, name: string): Promise<void> {
  return sim.client(name, () => void createServer().listen(22));
}

test("waits for a remote seed that refuses connections, and names the flag that overrides it", () =>
  run(async (sim) => {
    await startIdleMachine(sim, "seed");
    const lines = await start(sim, "a", "--peers a:8081,seed:8081");
    const remedy = expect.stringContaining("set --bootstrap-expect to 1") as string;
    expect(await healthOf("a")).toMatchObject({ code: 503, reason: "seed-silent", error: remedy });
    expect(lines).toContainEqual(remedy);
  }));

test("with --bootstrap-expect, is ready once that many nodes are running", () =>
  run(async (sim) => {
    await startIdleMachine(sim, "seed");
    await start(sim, "a", "--peers seed:8081 --bootstrap-expect 2");
    expect(await healthOf("a")).toMatchObject({ code: 503, reason: "too-few-nodes" });
    await start(sim, "b", "--peers a:8081,seed:8081 --bootstrap-expect 2");
    for (const node of ["a", "b"]) expect(await healthOf(node)).toMatchObject({ code: 200 });
  }));

test("is ready once a seed answers as a JSON peer, but not while it serves a web page", () =>
  run(async (sim) => {
    let isUp = false;
    await sim.client("seed", () => {
      createServer(({ headers }, response) => {
        const isJson = headers["content-type"] === "application/json";
        if (isUp) response.writeHead(isJson ? 200 : 400).end();
        else response.writeHead(200, { "content-type": "text/html" }).end("Back soon");
      }).listen(8081);
    });
    await start(sim, "a", "--peers seed:8081");
    expect(await healthOf("a")).toMatchObject({ code: 503 });
    isUp = true;
    await sim.sleep(SETTLE_MS);
    expect(await healthOf("a")).toMatchObject({ code: 200 });
    // With a cluster name, the node has no JSON peers, so the answer explains nothing.
    await start(sim, "b", "--peers seed:8081 --cluster blue");
    expect(await healthOf("b")).toMatchObject({ code: 503 });
  }));
