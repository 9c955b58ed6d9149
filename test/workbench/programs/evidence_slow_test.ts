/** Tests that a simulation passes only if it tested something, and that it shows what it tested. */
import { createSocket } from "node:dgram";
import { once } from "node:events";
import http from "node:http";
import net from "node:net";
import { describe, expect, test } from "vitest";
import { simulate, type Simulation, type SimulationTest } from "../../../workbench/programs/mod.ts";
import { runProgram } from "../../../workbench/programs/run.ts";
import type { Rule, RuleKind } from "../../../lib/faults/plan.ts";
import { writeProgram } from "./programs.ts";

const durationMs = 4000;
const NO_CLIENT = "no running client used the network";

/** Answers with the status in the path, never answers /hang, and sends heartbeats to its peer. */
const SERVER = `import { createServer } from "node:http";
  const peer = process.argv[2];
  createServer(({ url }, response) => {
    if (url !== "/hang") response.writeHead(Number(url.slice(1)) || 200).end();
  }).listen(80);
  if (peer) setInterval(() => fetch("http://" + peer, { method: "HEAD" }).catch(() => {}), 500);`;

/** Starts the hosts a and b, which exchange heartbeats. */
async function startPair(sim: Simulation, file: string): Promise<void> {
  await Promise.all([sim.host("a", file, { args: ["b"] }), sim.host("b", file, { args: ["a"] })]);
}

/** Sends a request and ignores its outcome, as clients under faults do. */
async function send(url: string, method = "GET"): Promise<void> {
  await fetch(url, { method, signal: AbortSignal.timeout(300) })
    .then((response) => response.text())
    .catch(() => {});
}

function faults(sim: Simulation): Promise<void> {
  return sim.injectFaults({ durationMs });
}

/** Like {@linkcode send}, but rejects if a does not answer. */
function save(): Promise<Response> {
  return fetch("http://a", { signal: AbortSignal.timeout(300) });
}

/** Repeats `action` on a client for as long as the faults last. */
function repeat(sim: Simulation, action: () => Promise<unknown>): Promise<void> {
  return sim.client("c", async () => {
    for (let i = 0; i < 8; i++) await Promise.all([action(), sim.sleep(durationMs / 8)]);
  });
}

/** Sends a datagram to the host a every 10 ms, from 5 ms on. */
function ping(sim: Simulation, forMs: number): Promise<void> {
  return sim.client("c", async () => {
    const socket = createSocket("udp4");
    await sim.sleep(5);
    for (let i = 0; i < forMs / 10; i++, await sim.sleep(10)) socket.send("ping", 53, "a");
    socket.close();
  });
}

/** Returns "passed", or the reason why the simulation is inconclusive. */
function verdictOf(seeds: number, body: SimulationTest): Promise<string> {
  return simulate({ seeds, out: false }, body).then(
    () => "passed",
    (error: Error & { code: string }) => {
      if (error.code !== "ERR_SIMULATION_INCONCLUSIVE") throw error;
      return error.message;
    },
  );
}

test("counts HTTP requests by outcome, and does not judge other protocols", async () => {
  const file = writeProgram({ "main.mjs": SERVER });
  const { requests, errors } = await simulate({ seeds: 2 }, async (sim) => {
    for (const name of ["a", "b"]) await sim.host(name, file);
    await sim.client("c", async () => {
      for (const path of ["/", "/201", "/404", "/hang", ":81"]) await send(`http://a${path}`);
    });
    await sim.client("raw", async () => {
      const socket = net.connect(80, "a");
      socket.write("not HTTP");
      await once(socket, "data");
      socket.destroy();
    });
    const request = http.get("http://b/500", { headers: { expect: "100-continue" } });
    await once(request, "response");
  });
  expect(requests).toEqual({
    c: { succeeded: 4, failed: 2, indeterminate: 2 },
    test: { succeeded: 0, failed: 2, indeterminate: 0 },
  });
  expect(errors).toEqual({
    "c: GET status 404": 2,
    "c: connect ECONNREFUSED": 2,
    "test: GET status 500": 2,
  });
});

describe("the report of faults", () => {
  test.each<[Rule, object]>([
    [
      { kind: "pause", robots: ["a"], everyMs: 100, forMs: 700, untilMs: 100 },
      { fired: 2, packets: 140, outageMsMax: 700 },
    ],
    [
      { kind: "crash", robots: ["idle"], everyMs: 100, downMs: 300, untilMs: 100 },
      { fired: 2, packets: 0, outageMsMax: 300 },
    ],
    [
      { kind: "deaf", robots: ["a"], afterMs: 600, untilMs: 5000 },
      { fired: 80, packets: 80, outageMsMax: 400 },
    ],
    [
      { kind: "flapping", robots: ["a", "c"], everyMs: 500, forMs: 200 },
      { fired: 80, packets: 80, outageMsMax: 200 },
    ],
    [
      { kind: "loss", rate: 1, untilMs: 500 },
      { fired: 100, packets: 100 },
    ],
  ])("has the packets and the longest outage of two seeds with %j", async (rule, counts) => {
    const file = writeProgram({ "main.mjs": SERVER });
    const summary = await simulate({ seeds: 2 }, async (sim) => {
      for (const name of ["a", "idle"]) await sim.host(name, file);
      await Promise.all([
        ping(sim, 1000),
        sim.injectFaults({ durationMs: 1000, plan: { rules: [rule] } }),
      ]);
    });
    expect(summary.faults).toEqual({ [rule.kind]: { runs: 2, ...counts } });
  });

  test("measures scripted faults", async () => {
    const file = writeProgram({ "main.mjs": SERVER });
    const summary = await simulate({}, async (sim) => {
      await sim.host("a", file);
      const pings = ping(sim, 1000);
      sim.partition(["a"]);
      await sim.sleep(100);
      sim.heal();
      sim.pause("a");
      await sim.sleep(200);
      sim.crash("a");
      await sim.sleep(300);
      await Promise.all([sim.restart("a"), pings]);
    });
    expect(summary.faults).toMatchObject({
      "sim.partition": { packets: 10, outageMsMax: 100 },
      "sim.pause": { packets: 20, outageMsMax: 200 },
      "sim.crash": { packets: 30, outageMsMax: 300 },
    });
  });

  test.each<[RuleKind, string, string]>([
    ["pause", "is paused", "resumes"],
    ["crash", "crashes", "starts"],
    ["crash-loop", "crashes", "starts"],
    ["power-cut", "loses power", "starts"],
  ])("agrees with the trace about %s", async (kind, start, end) => {
    const file = writeProgram({ "main.mjs": SERVER });
    for (let seed = 1; seed <= 12; seed++) {
      const body: SimulationTest = async (sim) => {
        await sim.host("a", file);
        const work = repeat(sim, () => send("http://a"));
        await Promise.all([work, sim.injectFaults({ durationMs, kinds: [kind], hosts: ["a"] })]);
      };
      const { lines, evidence } = await runProgram(body, { seed: String(seed) });
      const lengthsMs = lines.flatMap(({ text, atMs }, index) =>
        text === start ? lines.slice(index).find((line) => line.text === end)!.atMs - atMs : [],
      );
      const { fired, outageMsMax = 0 } = evidence!.faults[kind]!;
      expect([fired, outageMsMax], `seed ${seed}`).toEqual([
        lengthsMs.length,
        Math.round(Math.max(0, ...lengthsMs)),
      ]);
    }
  });

  test.each<RuleKind>(["pause", "crash", "power-cut", "isolate", "partition"])(
    "shows that outageMs sets the length of each %s, even beyond durationMs",
    async (kind) => {
      const file = writeProgram({ "main.mjs": SERVER });
      for (const outageMs of [100, 45_000, [31_000, 32_000] as const]) {
        const summary = await simulate({ seeds: 3 }, async (sim) => {
          await sim.host("a", file);
          await Promise.all([
            ping(sim, 1000),
            sim.injectFaults({ durationMs: 1000, outageMs, kinds: [kind] }),
          ]);
        });
        const range = [outageMs].flat();
        expect(summary.faults[kind]!.outageMsMax).toBeGreaterThanOrEqual(range[0]!);
        expect(summary.faults[kind]!.outageMsMax).toBeLessThanOrEqual(range.at(-1)!);
      }
    },
  );
});

describe("sim.sometimes", () => {
  test("counts the seeds in which each event happened", async () => {
    const { sometimes } = await simulate({ seeds: 5 }, (sim) => {
      const isEven = sim.sometimes("even");
      for (const condition of [true, true, false]) isEven(condition && Number(sim.seed) % 2 === 0);
      sim.sometimes("always")();
      sim.sometimes("always");
    });
    expect(sometimes).toEqual({ even: 2, always: 5 });
  });

  test("makes the result inconclusive if an event never happens", async () => {
    const verdict = await verdictOf(2, (sim) => {
      sim.sometimes("held")();
      sim.sometimes("not called");
      sim.sometimes("not true")(undefined);
    });
    expect(verdict).toMatch(/^"not called", "not true" happened in no seed/);
  });
});

test.each<[string, SimulationTest]>([
  ["takes only the name", (sim) => Reflect.apply(sim.sometimes.bind(sim), sim, ["stalled", true])],
  ["must not be a function", (sim) => sim.sometimes("stalled")(() => false)],
  ["outageMs must be", (sim) => sim.injectFaults({ durationMs, outageMs: [2, 1] })],
  ["outageMs with loss", (sim) => sim.injectFaults({ durationMs, outageMs: 1, kinds: ["loss"] })],
  [
    "outageMs with plan",
    (sim) => sim.injectFaults({ durationMs, outageMs: 1, plan: { rules: [] } }),
  ],
])("refuses misuse with %j", async (message, body) => {
  await expect(simulate({}, body)).rejects.toMatchObject({
    code: "ERR_SIMULATION_REFUSED",
    message: expect.stringContaining(message),
  });
});

describe("with seeded faults", () => {
  test.each<[string, string, SimulationTest]>([
    [
      "the client works during the faults",
      "passed",
      (sim) => Promise.all([repeat(sim, () => send("http://a")), faults(sim)]),
    ],
    [
      "the client finishes before the faults, and only heartbeats continue",
      NO_CLIENT,
      (sim) => repeat(sim, () => send("http://a")).then(() => faults(sim)),
    ],
    [
      "the client starts after the faults, while the test function polls",
      NO_CLIENT,
      async (sim) => {
        await Promise.all([faults(sim), sim.sleep(500).then(() => send("http://a"))]);
        await repeat(sim, () => send("http://a"));
      },
    ],
    [
      "the client expects one of its requests to be rejected",
      "passed",
      (sim) =>
        Promise.all([
          repeat(sim, () => send("http://a/404", "PUT").then(() => send("http://a"))),
          faults(sim),
        ]),
    ],
    [
      "no request of the client is answered",
      "no request of a client succeeded",
      (sim) => Promise.all([repeat(sim, () => send("http://a/hang")), faults(sim)]),
    ],
    [
      "the client uses the wrong port",
      "no request of a client succeeded",
      (sim) => Promise.all([repeat(sim, () => send("http://a:81")), faults(sim)]),
    ],
    [
      "the test function sends the requests that were meant for the client",
      NO_CLIENT,
      async (sim) => {
        await sim.client("c", () => {});
        const requests = [1, 2, 3].map((n) => sim.sleep(n * 1000).then(() => send("http://a")));
        await Promise.all([faults(sim), ...requests]);
      },
    ],
    [
      "a client that has finished keeps sending heartbeats",
      NO_CLIENT,
      async (sim) => {
        await sim.client("c", () => void setInterval(() => void send("http://a"), 500).unref());
        await faults(sim);
      },
    ],
    ["there is no client", NO_CLIENT, (sim) => Promise.all([faults(sim), send("http://a")])],
    [
      "a declared event happens",
      "passed",
      (sim) => faults(sim).then(() => sim.sometimes("healed")()),
    ],
    [
      "the client works before and after the faults",
      NO_CLIENT,
      (sim) =>
        sim
          .client("c", save)
          .then(() => faults(sim))
          .then(() => sim.client("c", save)),
    ],
    ...[0, 3000].map((delayMs): [string, string, SimulationTest] => [
      `the client works at ${delayMs} ms, outside the window of the only rule`,
      NO_CLIENT,
      async (sim) => {
        await sim.client("c", save);
        const rule = { kind: "deaf", robots: ["b"], afterMs: 1000, untilMs: 2000 } as const;
        const work = sim.client("c", () => sim.sleep(delayMs).then(save));
        await Promise.all([work, sim.injectFaults({ durationMs, plan: { rules: [rule] } })]);
        await sim.client("c", save);
      },
    ]),
  ])("%s: %s", async (_, verdict, body) => {
    const file = writeProgram({ "main.mjs": SERVER });
    const result = await verdictOf(3, async (sim) => {
      await startPair(sim, file);
      await body(sim);
    });
    expect(result).toContain(verdict);
  });

  test("is inconclusive if a requested kind never fires, although another does", async () => {
    const file = writeProgram({
      "main.mjs": `import { createSocket } from "node:dgram";
        const socket = createSocket("udp4");
        setInterval(() => socket.send("", 53, process.argv[2]), 500);`,
    });
    const verdict = await verdictOf(20, async (sim) => {
      await startPair(sim, file);
      sim.sometimes("the hosts started")();
      await sim.injectFaults({ durationMs, kinds: ["loss", "reset"] });
    });
    expect(verdict).toMatch(/^reset never fired/);
  });
});

describe("with a scripted partition", () => {
  test.each<[string, string, (sim: Simulation) => Promise<unknown>]>([
    ["the client sends across it", "passed", (sim) => sim.client("c", () => send("http://a"))],
    ["it heals at once", "sim.partition dropped no packet", async () => {}],
    ["it drops only heartbeats", NO_CLIENT, (sim) => sim.sleep(2000)],
    [
      "the test function calls a function that the client left in a variable",
      NO_CLIENT,
      (sim) => save().then(() => sim.sleep(2000)),
    ],
  ])("%s: %s", async (_, verdict, work) => {
    const file = writeProgram({ "main.mjs": SERVER });
    const result = await verdictOf(1, async (sim) => {
      await startPair(sim, file);
      await sim.client("c", save);
      sim.partition(["c", "b"], ["a"]);
      await work(sim);
      sim.heal();
    });
    expect(result).toContain(verdict);
  });
});

describe("the result of sim.client", () => {
  class Api {
    readonly #save = save;
    save(): Promise<Response> {
      return this.#save();
    }
    async login(): Promise<Api> {
      return new Api();
    }
  }

  test("is not a proxy if it is only data", async () => {
    class Order {
      readonly id = 1;
    }
    const values = [new Map([[1, new Order()]]), new Response(), new URLSearchParams("a=1")];
    await simulate({ out: false }, async (sim) => {
      expect(await sim.client("c", () => values)).toBe(values);
    });
  });

  type OnClient = <T>(main: () => T) => Promise<T>;

  test.each<[string, (onClient: OnClient) => Promise<unknown>]>([
    ["a function", async (on) => (await on(() => save))()],
    ["a nested method", async (on) => (await on(() => ({ users: { save } }))).users.save()],
    ["a frozen object", async (on) => (await on(() => Object.freeze({ save }))).save()],
    ["an array of instances", async (on) => (await on(() => [new Api()]))[0]!.save()],
    ["a map", async (on) => (await on(() => new Map([[1, new Api()]]))).get(1)!.save()],
    [
      "a proxy",
      async (on) =>
        (
          await on(
            () => new Proxy({} as Pick<Api, "save">, { get: (_, key) => key === "save" && save }),
          )
        ).save(),
    ],
    ["a class", async (on) => new (await on(() => Api))().save()],
    ["a method's result", async (on) => (await (await on(() => new Api())).login()).save()],
  ])("sends from the client through %s", async (_, use) => {
    const file = writeProgram({ "main.mjs": SERVER });
    await simulate({ out: false }, async (sim) => {
      await sim.host("a", file);
      const onClient: OnClient = (main) => sim.client("c", main);
      expect(await use(onClient)).toMatchObject({ status: 200 });
      sim.partition(["c"], ["a"]);
      await expect(use(onClient)).rejects.toMatchObject({ name: "TimeoutError" });
    });
  });

  test("is unchanged if it is only data", async () => {
    const data = { list: [1, new Date(0)], map: new Map([[1, Buffer.of(1)]]), error: new Error() };
    await simulate({}, async (sim) => expect(await sim.client("c", () => data)).toBe(data));
  });

  test("can be a timer, which the test function clears", async () => {
    await simulate({}, async (sim) => {
      let count = 0;
      const timer = await sim.client("c", () => setInterval(() => count++, 100));
      await sim.sleep(250);
      clearInterval(timer);
      await sim.sleep(500);
      expect(count).toBe(2);
    });
  });
});

describe("after the test has returned", () => {
  test.each([50, 4900])("a server that throws %d ms later fails the run", async (delayMs) => {
    const file = writeProgram({
      "main.mjs": `import { createServer } from "node:http";
        createServer((_, response) => {
          response.end();
          setTimeout(() => { throw new Error("flush failed"); }, ${delayMs});
        }).listen(80);`,
    });
    const running = simulate({ out: false }, async (sim) => {
      await sim.host("a", file);
      await send("http://a");
    });
    await expect(running).rejects.toMatchObject({ cause: { message: "flush failed" } });
  });

  test.each<[string, () => unknown]>([
    ["fetch failed", () => fetch("http://a/hang").then(({ ok }) => expect(ok).toBe(true))],
    [
      "the test returned before GET /hang was answered; await or abort it",
      () => net.connect(80, "a").write("GET /hang HTTP/1.1\r\nHost: a\r\n\r\n"),
    ],
  ])("a request that is never answered fails the run with %j", async (message, start) => {
    const file = writeProgram({ "main.mjs": SERVER });
    const running = simulate({ out: false }, async (sim) => {
      await sim.host("a", file);
      start();
    });
    await expect(running).rejects.toMatchObject({ cause: { message } });
  });

  test("a request that lost a race against a timer does not fail the run", async () => {
    const file = writeProgram({ "main.mjs": SERVER });
    const { requests } = await simulate({ out: false }, async (sim) => {
      await sim.host("a", file);
      await Promise.race([fetch("http://a/hang"), sim.sleep(100)]);
    });
    expect(requests).toEqual({ test: { succeeded: 0, failed: 0, indeterminate: 1 } });
  });
});
