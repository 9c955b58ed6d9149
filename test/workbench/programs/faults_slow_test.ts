/** Tests `sim.injectFaults`. */
import { once } from "node:events";
import { connect } from "node:net";
import { dirname, join } from "node:path";
import { expect, test } from "vitest";
import {
  type InjectFaultsOptions,
  type Rule,
  simulate,
  type Simulation,
  type SimulationError,
  type SimulationTest,
} from "../../../workbench/programs/mod.ts";
import { runs } from "../../support/runs.ts";
import { writeProgram } from "./programs.ts";

const durationMs = 2000;

/** Starts the hosts a and b and the client c. Returns the times at which hosts have started. */
async function startHosts(sim: Simulation): Promise<[host: string, atMs: number][]> {
  const starts: [string, number][] = [];
  for (const name of ["a", "b"])
    await sim.host(name, "./fixtures/register.ts", {
      onOutput: () => starts.push([name, sim.nowMs()]),
    });
  await sim.client("c", () => {});
  return starts;
}

/** Returns whether a host answers within 200 ms. */
function answers(host: string): Promise<boolean> {
  const request = fetch(`http://${host}`, { signal: AbortSignal.timeout(200) });
  return request
    .then((response) => response.text())
    .then(
      () => true,
      () => false,
    );
}

async function resultOf<T>(body: SimulationTest<T>): Promise<T> {
  return (await simulate({ out: false }, body)).runs[0]!.result;
}

function inject(sim: Simulation, ...rules: Rule[]): Promise<void> {
  return sim.injectFaults({ durationMs, plan: { rules } });
}

test("starts and restarts a program whose top-level await never ends", async () => {
  const file = writeProgram({
    "main.mjs": `import { once } from "node:events";
      import { createServer } from "node:http";
      await once(createServer((_, response) => response.end()).listen(80), "close");`,
  });
  const isUp = await resultOf(async (sim) => {
    await sim.host("a", file);
    await inject(sim, { kind: "crash", everyMs: 500, downMs: 5000 });
    sim.sometimes("the faults ended")();
    return answers("a");
  });
  expect(isUp).toBe(true);
});

test("every host is up and has the true time once drawn faults have ended", async () => {
  const { faultsFired } = await simulate({ seeds: runs(12, 300) }, async (sim) => {
    await startHosts(sim);
    const traffic = sim.client("c", async () => {
      for (let i = 0; i < 4; i++) await Promise.all([answers("a"), answers("b"), sim.sleep(500)]);
    });
    await sim.injectFaults({ durationMs });
    const dates = ["a", "b"].map(async (host) =>
      (await fetch(`http://${host}`)).headers.get("date"),
    );
    for (const date of await Promise.all(dates))
      expect(Math.abs(Date.now() - Date.parse(date!))).toBeLessThan(1100);
    await traffic;
  });
  expect(Object.keys(faultsFired)).toEqual(expect.arrayContaining(["crash", "pause"]));
});

test("counts the times of a plan from the call, and spares the test's own traffic", async () => {
  const seen = await resultOf(async (sim) => {
    await startHosts(sim);
    await sim.sleep(5000);
    const faults = inject(sim, { kind: "loss", rate: 1, afterMs: 1000 });
    const before = await sim.client("c", () => answers("a"));
    await sim.sleep(1000);
    const during = [await sim.client("c", () => answers("b")), await answers("b")];
    await faults;
    return [before, ...during, await sim.client("d", () => answers("b"))];
  });
  expect(seen).toEqual([true, false, true, true]);
});

test("affects only the listed hosts", async () => {
  const { runs: results } = await simulate({ seeds: 4 }, async (sim) => {
    const starts = await startHosts(sim);
    const faults = sim.injectFaults({ durationMs, hosts: ["b"], kinds: ["crash", "loss"] });
    expect(await sim.client("c", () => answers("a"))).toBe(true);
    await Promise.all([faults, sim.client("c", () => answers("b"))]);
    return starts.slice(2).map(([name]) => name);
  });
  expect(new Set(results.flatMap(({ result }) => result))).toEqual(new Set(["b"]));
});

test("does not restart a host that the test stopped while it was down", async () => {
  const starts = await resultOf(async (sim) => {
    const all = await startHosts(sim);
    const faults = inject(sim, { kind: "power-cut", everyMs: 100, downMs: 1000, untilMs: 100 });
    await sim.sleep(500);
    await sim.stop("a");
    sim.sometimes("b was down")(!(await answers("b")));
    await faults;
    return all.map(([name]) => name);
  });
  expect(starts).toEqual(["a", "b", "b"]);
});

test.each<[object, string]>([
  [{ durationMs: undefined }, "needs a durationMs"],
  [{ durationMs: 0 }, "durationMs must be"],
  [{ duration: 5 }, 'got "duration"'],
  [{ kinds: [] }, "kinds must be"],
  [{ kinds: ["crush"] }, 'got ["crush"]'],
  [{ kinds: ["tick-loss"] }, "cannot inject tick-loss: it applies only to robots"],
  [{ kinds: ["crash"], hosts: ["c"] }, "cannot inject crash: it applies only to programs"],
  [{ kinds: ["bridge"], hosts: ["a", "b"] }, "it needs 3 hosts or clients"],
  [{ hosts: ["r1"] }, "there is no host called r1"],
  [{ plan: { rules: [] } }, "plan must have a rule"],
  [{ plan: { rules: [{ kind: "deaf", robots: ["x"] }] } }, "there is no host called x"],
  [{ plan: { rules: [{ kind: "halves", afterMs: 2000 }] } }, "starts after durationMs"],
  [
    { plan: { rules: [{ kind: "halves" }] }, kinds: ["loss"] },
    "cannot use kinds or hosts with plan",
  ],
  [
    { plan: { rules: [{ kind: "pause", robots: ["test"], everyMs: 9, forMs: 1 }] } },
    "only to hosts",
  ],
])("refuses the run for the options %j", async (options, message) => {
  const running = resultOf(async (sim) => {
    await sim.host("a", "./fixtures/register.ts");
    for (const name of ["b", "c"]) await sim.client(name, () => {});
    await sim.injectFaults({ durationMs, ...options }).catch(() => {});
  });
  await expect(running).rejects.toMatchObject({
    code: "ERR_SIMULATION_REFUSED",
    cause: { message: expect.stringContaining(message) },
  });
});

test.each<[string, SimulationTest]>([
  ["start the hosts and clients first", (sim) => sim.injectFaults({ durationMs })],
  [
    "the test returned before injectFaults had finished",
    async (sim) => void (await startHosts(sim), sim.injectFaults({ durationMs })),
  ],
  [
    "only once per run",
    async (sim) => {
      await startHosts(sim);
      for (const _ of [1, 2]) await sim.injectFaults({ durationMs });
    },
  ],
])("fails a misuse with %j", async (message, body) => {
  await expect(resultOf(body)).rejects.toMatchObject({
    cause: { message: expect.stringContaining(message) },
  });
});

test.each<[string, Partial<InjectFaultsOptions>]>([
  ["no seeded fault fired", { kinds: ["loss", "halves"] }],
  [
    "plan.rules[1] never fired",
    { plan: { rules: [{ kind: "pause", everyMs: 99, forMs: 9 }, { kind: "halves" }] } },
  ],
])("is inconclusive without traffic: %s", async (message, options) => {
  const running = simulate({ seeds: 2 }, async (sim) => {
    await startHosts(sim);
    await sim.injectFaults({ durationMs, ...options });
  });
  await expect(running).rejects.toMatchObject({
    code: "ERR_SIMULATION_INCONCLUSIVE",
    message: expect.stringContaining(message),
  });
});

test("is inconclusive if all requests come before or after the faults", async () => {
  const running = simulate({ seeds: 2 }, async (sim) => {
    await startHosts(sim);
    expect(await answers("a")).toBe(true);
    await sim.injectFaults({ durationMs, kinds: ["crash"] });
    expect(await sim.client("c", () => answers("a"))).toBe(true);
  });
  await expect(running).rejects.toMatchObject({ code: "ERR_SIMULATION_INCONCLUSIVE" });
});

test("is inconclusive if network faults were asked for and all traffic was exempt", async () => {
  const running = simulate({ seeds: 4 }, async (sim) => {
    await startHosts(sim);
    const faults = sim.injectFaults({ durationMs, kinds: ["loss", "pause"] });
    await Promise.all([faults, sim.sleep(1).then(() => answers("a"))]);
  });
  await expect(running).rejects.toMatchObject({ code: "ERR_SIMULATION_INCONCLUSIVE" });
});

test.each([
  ["crash", "overwrites a file", false, 'fs.writeFileSync("count", text, { flush: true })'],
  [
    "power-cut",
    "renames a file before syncing it",
    false,
    `fs.writeFileSync("next", text); fs.renameSync("next", "count"); fs.fsyncSync(directory);
    fs.fsyncSync(fs.openSync("count"))`,
  ],
  [
    "crash",
    "rewrites a file at startup",
    false,
    `fs.writeFileSync("count", text); await new Promise((resolve) => setTimeout(resolve, 1e9))`,
  ],
  ["power-cut", "replaces a file correctly", true, "replace(text)"],
] as const)("%s interrupts a program that synchronously %s", async (kind, _, isSafe, save) => {
  const file = writeProgram({
    "main.mjs": `import fs from "node:fs";
      const directory = fs.openSync(".");
      function replace(text) {
        fs.writeFileSync("next", text, { flush: true });
        fs.renameSync("next", "count");
        fs.fsyncSync(directory);
      }
      if (!fs.existsSync("count")) replace("[0]");
      let [count] = JSON.parse(fs.readFileSync("count", "utf8"));
      // The process that a fault interrupts must not get stuck in this loop.
      for (;;) {
        try {
          const text = \`[\${++count}]\`;
          ${save};
          await new Promise((resolve) => setTimeout(resolve, 20));
        } catch {}
      }`,
  });
  const outcome = await simulate({ seeds: 10, out: false, shrink: false }, async (sim) => {
    await sim.host("a", file);
    await sim.injectFaults({ durationMs, kinds: [kind] });
    await sim.sleep(10);
    sim.sometimes("the program recovered")(sim.processes("a").length > 0);
  }).then(
    () => "passed",
    (error: Error) => error.message,
  );
  expect(outcome).toMatch(isSafe ? /^passed$/ : /SyntaxError/);
});

test.each([
  'await fs.promises.writeFile("state", "{}")',
  'fs.writeFile("state", "{}", () => {})',
  'fs.createWriteStream("state").end("{}")',
  'const file = await fs.promises.open("state", "w"); await file.write("{}"); await file.close()',
])("a crash interrupts the asynchronous write %s", async (save) => {
  const file = writeProgram({
    "main.mjs": `import fs from "node:fs";
      if (fs.existsSync("state")) JSON.parse(fs.readFileSync("state", "utf8"));
      setInterval(async () => { ${save}; }, 400);`,
  });
  const running = simulate({ seeds: 16, out: false, shrink: false }, async (sim) => {
    await sim.host("a", file);
    await sim.injectFaults({ durationMs: 5000, kinds: ["crash"] });
  });
  await expect(running).rejects.toMatchObject({ cause: { name: "SyntaxError" } });
});

test("a crash strikes between a response and the write that follows it", async () => {
  const file = writeProgram({
    "main.mjs": `import fs from "node:fs";
      import { createServer } from "node:http";
      createServer(({ method, url }, response) => {
        response.end(String(fs.existsSync("." + url)));
        if (method === "PUT") setImmediate(() => fs.mkdirSync("." + url));
      }).listen(80);`,
  });
  const running = simulate({ seeds: 40, out: false, shrink: false }, async (sim) => {
    await sim.host("a", file);
    const saved: string[] = [];
    const writes = sim.client("c", async () => {
      for (let i = 0; i < 10; i++, await sim.sleep(200))
        await fetch(`http://a/${i}`, { method: "PUT" }).then(({ url }) => saved.push(url), String);
    });
    await Promise.all([writes, sim.injectFaults({ durationMs, kinds: ["crash"] })]);
    for (const url of saved) expect(await (await fetch(url)).text(), "lost").toBe("true");
  });
  await expect(running).rejects.toThrow("lost");
});

/** Prints every error on its connections, whose bytes it echoes. */
const ECHO = `import { createServer } from "node:net";
  createServer((socket) => socket.on("error", ({ code }) => console.log(code)).pipe(socket)).listen(80);`;

test("resetConnections resets both ends of the connections to one peer", async () => {
  const file = writeProgram({ "main.mjs": ECHO });
  const result = await resultOf(async (sim) => {
    const errors: string[] = [];
    await sim.host("a", file, { onOutput: (code) => errors.push(`a ${code}`) });
    for (const name of ["c", "d"])
      await sim.client(name, async () => {
        const socket = connect(80, "a").resume().unref();
        socket.on("error", ({ code }: NodeJS.ErrnoException) => errors.push(`${name} ${code}`));
        await once(socket, "connect");
      });
    await sim.sleep(50);
    const counts = [sim.resetConnections("a", "c"), sim.resetConnections("c", "d")];
    await sim.sleep(50);
    return { counts, errors };
  });
  expect(result).toEqual({ counts: [1, 0], errors: ["a ECONNRESET", "c ECONNRESET"] });
});

test("the default faults reset connections, and a replay file repeats them", async () => {
  const file = writeProgram({ "main.mjs": ECHO });
  const out = join(dirname(file), "failure.json");
  const body: SimulationTest = async (sim) => {
    let errorCount = 0;
    await sim.host("a", file, { onOutput: () => errorCount++ });
    await sim.client("c", () => {
      const socket = connect(80, "a").resume().unref().on("error", String);
      setInterval(() => socket.write("x"), 200).unref();
    });
    await sim.injectFaults({ durationMs });
    expect(errorCount).toBe(0);
  };
  const error = await simulate({ seeds: 20, out }, body).catch((cause: SimulationError) => cause);
  expect(error).toMatchObject({ faults: [expect.stringMatching(/^reset the connections of/)] });
  await expect(simulate({ replay: out }, body)).rejects.toThrow("trace matches the recording");
});

test("seeded resets spare the connections of the test function", async () => {
  const file = writeProgram({ "main.mjs": ECHO });
  const { faults } = await simulate({ out: false }, async (sim) => {
    await sim.host("a", file);
    connect(80, "a").resume().unref();
    const wasReset = sim.sometimes("the client's connection was reset");
    await sim.client("c", () => void connect(80, "a").resume().unref().on("error", wasReset));
    await inject(sim, { kind: "reset", robots: ["a"], everyMs: 200 });
  });
  expect(faults).toEqual({ reset: { runs: 1, fired: 1 } });
});

test("keeps the planned outage of a host whose write it interrupts", async () => {
  const file = writeProgram({
    "main.mjs": `import fs from "node:fs";
      setInterval(() => { fs.writeFileSync("file", ""); console.log("wrote"); }, 50);`,
  });
  const rule = { kind: "crash", everyMs: 1000, downMs: 1000, untilMs: 1500 } as const;
  const { runs: results } = await simulate({ seeds: 8, out: false }, async (sim) => {
    const timesMs = [0];
    await sim.host("a", file, { onOutput: () => timesMs.push(sim.nowMs()) });
    await sim.injectFaults({ durationMs: 5000, plan: { rules: [rule] } });
    sim.sometimes("the program wrote")(timesMs.length > 1);
    const gapsMs = timesMs.slice(1).map((ms, index) => ms - timesMs[index]!);
    return { outagesMs: gapsMs.filter((ms) => ms > 100), isUp: timesMs.at(-1)! > 4900 };
  });
  const outagesMs = results.flatMap(({ result }) => result.outagesMs);
  expect(results.every(({ result }) => result.isUp)).toBe(true);
  expect(Math.min(...outagesMs)).toBeGreaterThan(1000);
  expect(Math.max(...outagesMs)).toBeGreaterThan(1200);
  expect(Math.max(...outagesMs)).toBeLessThan(2200);
});

test.each<Rule>([
  { kind: "crash", everyMs: 200, downMs: 1 },
  { kind: "pause", everyMs: 200, forMs: 1 },
])("skips a $kind whose target is down, instead of moving it to another host", async (rule) => {
  const firedWithout = async (...down: string[]): Promise<number> => {
    const { faultsFired } = await simulate({ out: false }, async (sim) => {
      await startHosts(sim);
      sim.sometimes("the hosts started")();
      for (const host of down) sim.crash(host);
      await inject(sim, { ...rule, robots: ["a", "b"] } as Rule);
    });
    return faultsFired[rule.kind]!;
  };
  expect((await firedWithout("a")) + (await firedWithout("b"))).toBe(await firedWithout());
});

test("applies a clock skew exactly during its window", async () => {
  const file = writeProgram({
    "main.mjs": `let last = Date.now();
      setInterval(() => { if (Date.now() - last > 1000) console.log("jump"); last = Date.now(); }, 5);`,
  });
  const {
    runs: [run],
  } = await simulate({ out: false }, async (sim) => {
    const jumpsMs: number[] = [];
    await sim.host("a", file, { onOutput: () => jumpsMs.push(sim.nowMs()) });
    const startMs = sim.nowMs();
    const rule = { kind: "clock-skew", skewMs: 5000, afterMs: 1510, untilMs: 1590 } as const;
    await sim.injectFaults({ durationMs, plan: { rules: [rule] } });
    sim.sometimes("the clock jumped")(jumpsMs.length > 0);
    return jumpsMs.map((atMs) => Math.floor((atMs - startMs) / 10) * 10);
  });
  expect(run!.result).toEqual([1510]);
});

test("counts a reset that came early and ended the run, and says when the faults began", async () => {
  const file = writeProgram({
    "main.cjs": `require("net").createServer((socket) => socket.on("data", () => {})).listen(80)`,
  });
  const failing: SimulationTest = async (sim) => {
    await sim.host("a", file);
    await sim.sleep(3000);
    await sim.client("c", () => {
      const socket = connect(80, "a").on("error", () => {});
      setInterval(() => socket.write("text"), 10);
    });
    const rule = { kind: "reset", everyMs: 1000, robots: ["c"] } as const;
    await sim.injectFaults({ durationMs, plan: { rules: [rule] } });
  };
  for (const seed of [1, 2, 3, 4, 5])
    await expect(simulate({ seed, out: false, shrink: false }, failing)).rejects.toThrow(
      /\(fired 1 time\)\s+Their times count from 3,00\d ms/,
    );
});
