/** Tests the timers, clocks, randomness, output and restarts of simulated processes. */
import { AsyncLocalStorage } from "node:async_hooks";
import { randomBytes, randomInt, scrypt } from "node:crypto";
import { getDefaultResultOrder } from "node:dns";
import { once } from "node:events";
import { tmpdir } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { gunzip, gzip } from "node:zlib";
import { expect, it, onTestFinished, vi } from "vitest";

import { simulate, type Simulation, type SimulationTest } from "../../../workbench/programs/mod.ts";
import { writeProgram } from "./programs.ts";

async function resultOf<T>(test: SimulationTest<T>, seed = 1): Promise<T> {
  return (await simulate({ seed, out: false }, test)).runs[0]!.result;
}

/** Runs a program on the host `app`, and returns its output with the virtual time of each line. */
function outputOf(
  source: string,
  script: (sim: Simulation) => Promise<void>,
  options: Parameters<Simulation["host"]>[2] = {},
): Promise<string[]> {
  const file = writeProgram({ "program.mjs": source });
  return resultOf(async (sim) => {
    const lines: string[] = [];
    const onOutput = (line: string) => lines.push(`${Math.round(sim.nowMs() / 100) * 100} ${line}`);
    await sim.host("app", file, { ...options, onOutput });
    await script(sim);
    // The program keeps printing after the test has returned.
    return [...lines];
  });
}

async function drawEverything(): Promise<unknown[]> {
  await sleep(Math.random() * 1000);
  const bytes = crypto.getRandomValues(new Uint32Array(2));
  const random = [Math.random(), crypto.randomUUID(), randomBytes(4).join(), randomInt(1e9)];
  const format = new Intl.DateTimeFormat("en", { second: "numeric", fractionalSecondDigits: 3 });
  const clocks = [Date.now(), new Date().toJSON(), performance.now(), process.hrtime.bigint()];
  return [bytes.join(), ...random, ...clocks, format.format(), process.uptime(), process.pid];
}

it("derives every clock and random value from the seed", async () => {
  const first = await resultOf(drawEverything);
  const again = await resultOf(drawEverything);
  const other = await resultOf(drawEverything, 2);
  expect(again).toEqual(first);
  expect(other.filter((value, index) => value === first[index])).toEqual([]);
});

async function orderCallbacks(): Promise<unknown[]> {
  const order = [] as unknown[];
  const storage = new AsyncLocalStorage<string>();
  await sleep(1);
  storage.run("kept", () => setTimeout(() => order.push(storage.getStore()), 20));
  const immediate = setImmediate(() => order.push("immediate"));
  clearImmediate(setImmediate(() => order.push("cleared")));
  clearTimeout(Number(setTimeout(() => order.push("cleared"), 1)));
  queueMicrotask(() => order.push("microtask"));
  await sleep(40);
  return [...order, typeof immediate.unref];
}

it("orders callbacks as Node.js does, and keeps the program's async context", async () => {
  expect(await resultOf(orderCallbacks)).toEqual(["microtask", "immediate", "kept", "function"]);
});

it("completes timeouts and thread pool work in virtual time", async () => {
  const elapsedMs = await resultOf(async () => {
    await once(AbortSignal.timeout(90_000), "abort");
    expect(String(await promisify(gunzip)(await promisify(gzip)("text")))).toBe("text");
    await expect(promisify(gunzip)("not gzip")).rejects.toMatchObject({ code: "Z_DATA_ERROR" });
    expect(await promisify(scrypt)("password", "salt", 4)).toHaveLength(4);
    expect((await crypto.subtle.digest("SHA-256", new Uint8Array())).byteLength).toBe(32);
    return performance.now();
  });
  expect(elapsedMs).toBeGreaterThan(90_000);
  expect(elapsedMs).toBeLessThan(90_010);
});

it("discards the test's changes to the environment", async () => {
  await resultOf(() => (process.env["SET_BY_THE_TEST"] = "1"));
  expect(process.env["SET_BY_THE_TEST"]).toBeUndefined();
});

it("refuses to run under fake timers", async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  await expect(resultOf(() => {})).rejects.toThrow("fake timers");
});

it("discards the timers and memory of a crashed program, and delays those of a paused one", async () => {
  const source = `let count = 0;
    setInterval(() => console.log(++count, new Date().getUTCMinutes()), 1000);`;
  const output = await outputOf(source, async (sim) => {
    await sim.sleep(1500);
    sim.pause("app");
    await sim.sleep(2000);
    sim.resume("app");
    await sim.sleep(500);
    sim.crash("app");
    await sim.sleep(3000);
    sim.setClockSkew("app", 120_000);
    await sim.restart("app");
    await sim.sleep(1500);
  });
  expect(output).toEqual(["1000 1 0", "3500 2 0", "8000 1 2"]);
});

it("lets a program finish its work after SIGTERM", async () => {
  const source = `const timer = setInterval(() => {}, 1000);
    setInterval(() => {}, 1000).unref();
    process.once("SIGTERM", () => setTimeout(() => clearInterval(timer), 700));
    process.on("exit", (code) => console.log("exit", code, process.argv[2], process.env.MODE));`;
  const options = { args: ["argument"], env: { MODE: "variable" } };
  expect(await outputOf(source, (sim) => sim.stop("app"), options)).toEqual([
    "700 exit 0 argument variable",
  ]);
});

it("restarts a program that exits, and ignores what it does after process.exit", async () => {
  const source = `console.log("start");
    setTimeout(() => { try { process.exit(1); } catch { console.log("zombie"); } }, 100);`;
  const output = await outputOf(source, (sim) => sim.sleep(1500).then(() => sim.stop("app")), {
    restartDelayMs: 900,
  });
  expect(output).toEqual(["0 start", "1000 start"]);
});

it("reports what a logger writes to the console's stream, even without a newline", async () => {
  const source = `console._stdout.write("first\\n"); console._stderr.write("last");`;
  expect(await outputOf(source, (sim) => sim.sleep(100))).toEqual(["0 first", "0 last"]);
});

it("keeps common settings of a program away from the real process", async () => {
  const before = [Error.stackTraceLimit, getDefaultResultOrder(), tmpdir()];
  const source = `Error.stackTraceLimit = 3;
    process.getBuiltinModule("dns").setDefaultResultOrder("ipv6first");
    console.log(process.getBuiltinModule("os").tmpdir());`;
  const output = await outputOf(source, (sim) => sim.sleep(100), { env: { TMPDIR: "/data" } });
  expect(output).toEqual(["0 /data"]);
  expect([Error.stackTraceLimit, getDefaultResultOrder(), tmpdir()]).toEqual(before);
});

it("sends a form with a boundary that the seed determines", async () => {
  const source = `import { createServer } from "node:http";
    createServer(async (request, response) => {
      const form = await new Response(request, { headers: request.headers }).formData();
      console.log(form.get("text"), ...(await form.get("file").bytes()));
      response.end();
    }).listen(80);`;
  const [output] = await outputOf(source, async () => {
    const body = new FormData();
    body.set("text", "é");
    body.set("file", new Blob([Uint8Array.of(0, 200)]));
    await fetch("http://app", { method: "POST", body });
  });
  expect(output).toContain("é 0 200");
});
