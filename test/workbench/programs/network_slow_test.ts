/** Tests what the conformance suite cannot compare with a real system: faults and isolation. */
import dgram from "node:dgram";
import dns from "node:dns";
import { once } from "node:events";
import http from "node:http";
import http2 from "node:http2";
import https from "node:https";
import net, { type Socket } from "node:net";
import { text } from "node:stream/consumers";
import tls from "node:tls";
import { describe, expect, it, onTestFinished } from "vitest";
import { simulate, type Simulation, type SimulationTest } from "../../../workbench/programs/mod.ts";
import { runProgram } from "../../../workbench/programs/run.ts";
import { seeds } from "../../support/runs.ts";
import { listen, next } from "./conformance/peers.ts";

const ECHO = "./fixtures/network/echo.ts";

describe.each(seeds(1, 30))("with seed %s", (seed) => {
  /** Runs `test` with a socket that has exchanged a byte with the host `echo`. */
  const connected = <T>(test: (sim: Simulation, socket: Socket) => Promise<T>): Promise<T> =>
    passes(async (sim) => {
      await sim.host("echo", ECHO);
      const socket = net.connect(7, "echo");
      await echoes(socket);
      await sim.sleep(100);
      return test(sim, socket);
    }, seed);

  it("a connection survives a partition that heals", async () => {
    const elapsedS = await connected(async (sim, socket) => {
      sim.partition(["test"], ["echo"]);
      setTimeout(() => sim.heal(), 10_000);
      return secondsUntil(echoes(socket));
    });
    // The sixth retransmission is the first after the partition.
    expect(elapsedS).toBe(13);
  });

  it.each([
    ["a write", 925, (socket: Socket) => (socket.write("x"), socket)],
    ["a new connection", 127, () => net.connect(7, "echo")],
    [
      "an idle connection with keep-alive",
      40,
      (socket: Socket) => socket.setKeepAlive(true, 30_000),
    ],
  ])("%s times out in a partition after %i s", async (_, expectedS, act) => {
    const outcome = await connected(async (sim, socket) => {
      sim.partition(["test"], ["echo"]);
      const ended = endOf(act(socket));
      return [await secondsUntil(ended), await ended];
    });
    expect(outcome).toEqual([expectedS, "ETIMEDOUT"]);
  });

  it("a crash ends connections, resets those with unread data, and refuses new ones", async () => {
    const outcome = await connected(async (sim, socket) => {
      const unread = net.connect(9, "echo");
      unread.write("x");
      await sim.sleep(100);
      sim.crash("echo");
      return Promise.all([socket, unread, net.connect(7, "echo")].map(endOf));
    });
    expect(outcome).toEqual(["end", "ECONNRESET", "ECONNREFUSED"]);
  });

  it("a power cut is silent until the restart, and then resets old connections", async () => {
    const outcome = await connected(async (sim, socket) => {
      sim.powerCut("echo");
      const ended = endOf(socket);
      const fresh = net.connect(7, "echo");
      socket.write("x");
      await sim.sleep(5000);
      const states = [socket.readyState, fresh.readyState];
      await sim.restart("echo");
      await echoes(fresh);
      return [...states, await ended];
    });
    expect(outcome).toEqual(["open", "opening", "ECONNRESET"]);
  });

  it("a writer that waits for a full window notices a power cut", async () => {
    const outcome = await connected(async (sim) => {
      const socket = net.connect(9, "echo");
      socket.write(Buffer.alloc(1_000_000));
      await sim.sleep(1_200_000);
      const { readyState } = socket;
      sim.powerCut("echo");
      await sim.restart("echo");
      return [readyState, await endOf(socket)];
    });
    expect(outcome).toEqual(["open", "ECONNRESET"]);
  });

  it("a paused process still accepts and acknowledges, and answers once it resumes", async () => {
    const answer = await connected(async (sim) => {
      sim.pause("echo");
      const socket = net.connect(7, "echo").setKeepAlive(true, 1000);
      await once(socket, "connect");
      socket.end("late");
      await sim.sleep(1_000_000);
      sim.resume("echo");
      return text(socket);
    });
    expect(answer).toBe("late");
  });

  it("a partition drops datagrams but not loopback traffic, and a restart frees ports", async () => {
    const received = await connected(async (sim) => {
      const udp = dgram.createSocket("udp4").bind(99);
      const texts = [] as string[];
      udp.on("message", (bytes) => texts.push(String(bytes)));
      sim.partition(["test"], ["echo"]);
      udp.send("dropped", 7, "echo");
      udp.send("own address", 99, "test");
      await sim.sleep(100);
      sim.heal();
      sim.powerCut("echo");
      await sim.restart("echo");
      await sim.sleep(100);
      udp.send("echoed", 7, "echo");
      await sim.sleep(100);
      return texts;
    });
    expect(received).toEqual(["own address", "echoed"]);
  });
});

it("splits and coalesces reads depending on the seed", async () => {
  const shapes = await passes(async (sim) => {
    await sim.host("echo", ECHO);
    const all: string[] = [];
    for (let i = 0; i < 30; i++) {
      const socket = net.connect(7, "echo");
      const chunks = [] as string[];
      await once(socket, "connect");
      socket.on("data", (chunk) => chunks.push(String(chunk))).write("ab");
      await once(socket.end("cd"), "close");
      all.push(chunks.join("|"));
    }
    return all;
  });
  expect(shapes).toEqual(expect.arrayContaining(["abcd", "ab|cd", expect.stringMatching(/^a\|/)]));
});

it("hides a loopback listener from other hosts, and maps IPv4 peers of an IPv6 one", async () => {
  const outcome = await passes(async (sim) => {
    await sim.host("echo", ECHO);
    const ipv4 = net.createServer();
    const ipv6 = net.createServer((socket) => socket.end());
    const port4 = await listen(ipv4, "localhost");
    const port6 = await listen(ipv6, "::1");
    return [
      await sim.client("other", () => endOf(net.connect(port4, "test"))),
      await endOf(net.connect(port6, "127.0.0.1")),
      await endOf(net.connect({ port: port6, family: 6 })),
      await (await fetch("http://echo")).text(),
    ];
  });
  expect(outcome).toEqual([
    "ECONNREFUSED",
    "ECONNREFUSED",
    "end",
    expect.stringMatching(/^::ffff:10\./),
  ]);
});

it.each(["absent", "absent.test", "absent.invalid"])("does not find the name %s", async (name) => {
  const error = await passes(() => next(net.connect(80, name), "error"));
  expect(error).toMatchObject({ code: "ENOTFOUND", syscall: "getaddrinfo", hostname: name });
});

it("ends a process whose handles have no reference, or that exits during a request", async () => {
  const { lines, failure } = await runProgram(
    async (sim) => {
      await sim.host("echo", ECHO);
      await sim.host("idle", "./fixtures/network/idle.ts");
      await sim.sleep(1000);
      await fetch("http://echo/exit").catch(() => {});
    },
    { seed: "1" },
  );
  expect(failure).toBeUndefined();
  const texts = lines.map((line) => `${line.host} ${line.text}`);
  expect(texts).toEqual(
    expect.arrayContaining([
      "idle > 200",
      "idle > got",
      "idle exits with code 0",
      "echo exits with code 0",
    ]),
  );
});

it("traces connections, requests and responses", async () => {
  const { lines } = await runProgram(
    async (sim) => {
      await sim.host("echo", ECHO);
      await sim.client("shop", async () => {
        await fetch("http://echo/charge", { method: "POST" });
        await endOf(net.connect(81, "echo"));
      });
    },
    { seed: "1" },
  );
  expect(lines.map((line) => `${line.host} ${line.text}`).slice(-5)).toEqual([
    "shop connects to echo:80",
    "echo receives POST /charge from shop",
    "echo responds 200 to POST /charge",
    "shop connects to echo:81",
    "shop cannot connect to echo:81: ECONNREFUSED",
  ]);
  expect(lines).toContainEqual(expect.objectContaining({ text: "listens on port 80" }));
});

it("gives each process its own pools, and leaves the real ones empty", async () => {
  const shared = new http.Agent({ keepAlive: true });
  const origins = await passes(async (sim) => {
    await sim.host("echo", ECHO);
    const all: string[] = [];
    for (const name of ["a", "b", "a"]) {
      await sim.client(name, async () => {
        for (const options of [{}, { agent: shared }])
          all.push(await text(await next<Socket>(http.get("http://echo", options), "response")));
        all.push(await (await fetch("http://echo")).text());
      });
      await sim.sleep(10);
    }
    return all;
  });
  expect(new Set(origins.slice(0, 6)).size).toBe(6);
  expect(origins.slice(6)).toEqual(origins.slice(0, 3));
  for (const { sockets, freeSockets } of [shared, http.globalAgent])
    expect(Object.keys({ ...sockets, ...freeSockets }).join()).not.toContain("echo");
});

it("closes a server's idle connections in an order that does not depend on memory", async () => {
  const order = await passes(async (sim) => {
    const server = http.createServer((_, response) => response.end());
    const closed = [] as number[];
    let count = 0;
    server.listen(80).on("connection", (socket) => {
      const index = count++;
      socket.on("close", () => closed.push(index));
    });
    // The second round reuses the parsers of the first, in another order.
    for (let round = 0; round < 2; round++) {
      await Promise.all(Array.from({ length: 10 }, () => fetch("http://localhost")));
      server.closeIdleConnections();
      await sim.sleep(10);
    }
    return closed;
  });
  expect(order).toEqual([...Array(20).keys()]);
});

it("confines a new global dispatcher or agent to the process that sets it", async () => {
  const { lines, result } = await runProgram(
    async (sim) => {
      await sim.host("echo", ECHO);
      await sim.host("custom", "./fixtures/network/dispatcher.ts");
      await fetch("http://echo/plain");
      return http.globalAgent.maxSockets;
    },
    { seed: "1" },
  );
  expect(result).toBe(Infinity);
  expect(lines.map((line) => line.text).filter((each) => each.startsWith("receives"))).toEqual([
    "receives GET /rewritten from custom",
    "receives GET /plain from test",
  ]);
});

it("runs the mesh on its default platform, with peers given by name", async () => {
  const outputs = await passes(async (sim) => {
    const lines: string[] = [];
    for (const name of ["a", "b", "c"])
      await sim.host(name, "./fixtures/network/mesh_node.ts", {
        onOutput: (line) => lines.push(line),
      });
    await sim.sleep(6000);
    return lines;
  });
  expect(outputs).toEqual(["a,b,c", "a,b,c", "a,b,c"]);
});

it("a socket timeout that is set again does not fire in real time", async () => {
  const hasFired = await passes(async (sim) => {
    await sim.host("echo", ECHO);
    const socket = net.connect(7, "echo");
    await echoes(socket);
    let timedOut = false;
    socket.setTimeout(10).setTimeout(10, () => (timedOut = true));
    // These turns take much longer in real time than in virtual time.
    for (let turn = 0; turn < 800; turn++) await new Promise(setImmediate);
    return timedOut;
  });
  expect(hasFired).toBe(false);
});

it("a TLS probe fails if the process has already connected to the port without TLS", async () => {
  const code = await passes(async (sim) => {
    await sim.host("echo", ECHO);
    const target = { host: "echo", port: 7 };
    await echoes(net.connect(target));
    const [error] = (await once(tls.connect(target), "error")) as [NodeJS.ErrnoException];
    return error.code;
  });
  expect(code).toBe("EPROTO");
});

it.each<[string, (sim: Simulation) => unknown]>([
  ["tls.connect", () => tls.connect(443, "test")],
  ["tls.connect", () => fetch("https://test")],
  ["tls.TLSSocket", () => new tls.TLSSocket(net.connect(80))],
  ["tls.createServer", () => tls.createServer()],
  ["https.get", () => https.get("https://test")],
  ["https.createServer", () => https.createServer()],
  ["server.listen with TLS", () => new https.Server().listen(443)],
  ["http2.connect", () => http2.connect("http://test")],
  ["http2.createServer", () => http2.createServer()],
  ["net.connect to the Unix socket /a", () => net.connect("/a")],
  ["net.connect to the Unix socket /a", () => new net.Socket().connect("/a")],
  ["net.connect to the Unix socket /a", () => http.get({ socketPath: "/a" })],
  ["server.listen on the Unix socket /a", () => net.createServer().listen("/a")],
  ["server.listen on a file descriptor", () => net.createServer().listen({ fd: 0 })],
  ["server.listen with reusePort", () => net.createServer().listen({ port: 1, reusePort: true })],
  ["net.Socket on a file descriptor", () => new net.Socket({ fd: 1000 })],
  ["dgram.Socket.bind to a file descriptor", () => dgram.createSocket("udp4").bind({ fd: 1 })],
  ["dgram.Socket.addMembership", () => dgram.createSocket("udp4").addMembership("224.0.0.1")],
  ["dgram.Socket.send to 192.0.2.1", () => dgram.createSocket("udp4").send("", 53, "192.0.2.1")],
  ["net.connect to 192.0.2.1", () => fetch("http://192.0.2.1")],
  [
    "net.connect to several addresses",
    () => {
      const all = ["127.0.0.1", "127.0.0.2"].map((address) => ({ address, family: 4 }));
      return net.connect({
        port: 80,
        host: "a",
        lookup: (_name, _options, done) => done(null, all),
      });
    },
  ],
  ["dns.lookup of example.com", () => fetch("http://example.com")],
  ["dns.lookup of example.com", () => dns.promises.lookup("example.com")],
  ["dns.resolve4", () => dns.resolve4("test", () => {})],
  ["dns.promises.reverse", () => dns.promises.reverse("127.0.0.1")],
  ["dns.lookupService", () => dns.lookupService("127.0.0.1", 80, () => {})],
  ["dns.Resolver", () => new dns.Resolver()],
  [
    "socket.write was called on a socket that belongs to another process, on a",
    async (sim) => (await leak(sim, () => net.connect(80).on("error", () => {}))).write("x"),
  ],
  [
    "server.close was called",
    async (sim) => (await leak(sim, () => net.createServer().listen(80))).close(),
  ],
  [
    "dgram.Socket.send was called",
    async (sim) => (await leak(sim, () => dgram.createSocket("udp4"))).send("", 1),
  ],
])("fails the run with %s, even if the program catches the error", async (message, act) => {
  const { failure } = await runProgram(
    async (sim) => {
      await Promise.resolve(sim)
        .then(act)
        .catch(() => {});
      await sim.sleep(100);
    },
    { seed: "1" },
  );
  expect(failure?.checker).toBe("no_escape");
  expect(String(failure?.error)).toContain(message);
});

it("fails the run if it writes to a real socket", async () => {
  const server = net.createServer((socket) => socket.resume());
  const socket = net.connect(await listen(server, "127.0.0.1"), "127.0.0.1");
  onTestFinished(() => void server.close());
  await once(socket, "connect");
  const { failure } = await runProgram(() => socket.write("x"), { seed: "1" });
  socket.destroy();
  expect(String(failure?.error)).toContain("belongs to code outside the simulation");
});

async function passes<T>(test: SimulationTest<T>, seed = "1"): Promise<T> {
  const { runs } = await simulate({ seed, timeLimitMs: 3_600_000, out: false }, test);
  return runs[0]!.result;
}

async function echoes(socket: Socket): Promise<void> {
  socket.write("x");
  await once(socket, "data");
}

/** Returns "end", or the code of the error that ends the socket. */
function endOf(socket: Socket): Promise<unknown> {
  return once(socket.resume(), "end").then(
    () => "end",
    (error: NodeJS.ErrnoException) => error.code,
  );
}

async function secondsUntil(promise: Promise<unknown>): Promise<number> {
  const startMs = performance.now();
  await promise;
  return Math.round((performance.now() - startMs) / 1000);
}

/** Creates an object on the client a. Passing it through a variable leaves it unbound. */
async function leak<T>(sim: Simulation, create: () => T): Promise<T> {
  let object: T | undefined;
  await sim.client("a", () => void (object = create()));
  return object!;
}
