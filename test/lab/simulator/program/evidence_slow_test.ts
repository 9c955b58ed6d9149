/** Tests that a simulation passes only if it tested something, and that it shows what it tested. */
import { once } from "node:events";
import net from "node:net";
import { describe, expect, test } from "vitest";
import { simulate, type Simulation, type SimulationTest } from "../../../../lab/simulator/mod.ts";
import { writeProgram } from "./programs.ts";

const durationMs = 4000;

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

test("counts the requests of each client by outcome, and not those between programs", async () => {
  const file = writeProgram({ "main.mjs": SERVER });
  const { requests, errors } = await simulate({ seeds: 2 }, async (sim) => {
    await startPair(sim, file);
    await sim.client("c", async () => {
      for (const path of ["/", "/201", "/404", "/hang", ":81"]) await send(`http://a${path}`);
    });
    await sim.client("raw", async () => {
      const socket = net.connect(80, "a");
      socket.write("not HTTP");
      await once(socket, "data");
      socket.destroy();
    });
    await send("http://b/500");
  });
  expect(requests).toEqual({
    c: { succeeded: 4, failed: 4, indeterminate: 2 },
    raw: { succeeded: 2, failed: 0, indeterminate: 0 },
    test: { succeeded: 0, failed: 2, indeterminate: 0 },
  });
  expect(errors).toEqual({
    "c: GET status 404": 2,
    "c: connect ECONNREFUSED": 2,
    "test: GET status 500": 2,
  });
});

test("counts a fault as a hit only if it comes within a second of the workload", async () => {
  const file = writeProgram({ "main.mjs": SERVER });
  const summary = await simulate({}, async (sim) => {
    await startPair(sim, file);
    const rule = { kind: "pause", robots: ["b"], everyMs: 100, forMs: 1 } as const;
    await Promise.all([
      sim.client("c", () => sim.sleep(5000).then(() => send("http://a"))),
      sim.injectFaults({ durationMs: 10_000, plan: { rules: [rule] } }),
    ]);
  });
  const { fired, hits } = summary.faults["pause"]!;
  expect(fired).toBeGreaterThan(95);
  expect(hits).toBeGreaterThanOrEqual(19);
  expect(hits).toBeLessThanOrEqual(22);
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
      "no seeded fault hit the workload; send requests from sim.client",
      (sim) => repeat(sim, () => send("http://a")).then(() => faults(sim)),
    ],
    [
      "the client starts after the faults, while the test function polls",
      "no seeded fault hit the workload",
      async (sim) => {
        await Promise.all([faults(sim), sim.sleep(500).then(() => send("http://a"))]);
        await repeat(sim, () => send("http://a"));
      },
    ],
    [
      "every write of the client is rejected",
      "no PUT request of a client succeeded",
      (sim) =>
        Promise.all([
          repeat(sim, () => send("http://a/404", "PUT").then(() => send("http://a"))),
          faults(sim),
        ]),
    ],
    [
      "no request of the client is answered",
      "no GET request of a client succeeded",
      (sim) => Promise.all([repeat(sim, () => send("http://a/hang")), faults(sim)]),
    ],
    [
      "the client uses the wrong port",
      "the client c could never connect",
      (sim) => Promise.all([repeat(sim, () => send("http://a:81")), faults(sim)]),
    ],
    [
      "the test function sends the requests that were meant for the client",
      "all requests came from the test function",
      async (sim) => {
        await sim.client("c", () => {});
        const requests = [1, 2, 3].map((n) => sim.sleep(n * 1000).then(() => send("http://a")));
        await Promise.all([faults(sim), ...requests]);
      },
    ],
    ["programs do all the work", "passed", (sim) => faults(sim).then(() => send("http://a"))],
  ])("%s: %s", async (_, verdict, body) => {
    const file = writeProgram({ "main.mjs": SERVER });
    const result = await verdictOf(3, async (sim) => {
      await startPair(sim, file);
      await body(sim);
    });
    expect(result).toContain(verdict);
  });

  test.each([
    ["only prints a banner", "no seeded fault hit the workload", `setInterval(() => {}, 500)`],
    ["keeps printing", "passed", `setInterval(console.log, 500, "tick")`],
  ])("a program without I/O %s: %s", async (_, verdict, code) => {
    const file = writeProgram({ "main.mjs": `console.log("ready"); ${code}` });
    const result = await verdictOf(2, async (sim) => {
      await sim.host("a", file);
      await sim.injectFaults({ durationMs, kinds: ["crash"] });
    });
    expect(result).toContain(verdict);
  });

  test("is inconclusive if a requested kind never hits, although another does", async () => {
    const file = writeProgram({
      "main.mjs": `import { createSocket } from "node:dgram";
        const socket = createSocket("udp4");
        setInterval(() => socket.send("", 53, process.argv[2]), 500);`,
    });
    const verdict = await verdictOf(20, async (sim) => {
      await startPair(sim, file);
      await sim.injectFaults({ durationMs, kinds: ["loss", "reset"] });
    });
    expect(verdict).toMatch(/^reset never hit the workload/);
  });
});

describe("with a scripted partition", () => {
  test.each<[string, string, (sim: Simulation) => Promise<unknown>]>([
    ["the client sends across it", "passed", (sim) => sim.client("c", () => send("http://a"))],
    ["it drops only heartbeats", "sim.partition never hit the workload", (sim) => sim.sleep(2000)],
    [
      "the test function calls a function that the client left in a variable",
      "the test sent requests while c was partitioned, but c sent none",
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

test.each<[string, SimulationTest]>([
  ["no client sent requests, so all work of the programs counted", faults],
  [
    "the test function sent requests too",
    (sim) =>
      Promise.all([
        repeat(sim, () => send("http://a")),
        ...[1, 2, 3].map((n) => sim.sleep(n * 1000).then(() => send("http://b"))),
        faults(sim),
      ]),
  ],
  ["no request from c succeeded", (sim) => sim.client("c", () => send("http://a/hang"))],
  [
    "the test sent requests while c was partitioned; if they are those of c",
    async (sim) => {
      await sim.client("c", save);
      sim.partition(["c"], ["a"]);
      await Promise.all([sim.client("c", () => send("http://a")), save()]);
    },
  ],
])("passes with the note %j", async (note, body) => {
  const file = writeProgram({ "main.mjs": SERVER });
  const { notes } = await simulate({ seeds: 2, out: false }, async (sim) => {
    await startPair(sim, file);
    await body(sim);
  });
  expect(notes).toEqual([expect.stringContaining(note)]);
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
