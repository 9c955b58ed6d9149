import { createServer, type AddressInfo, type Socket } from "node:net";
import { describe, expect, it, onTestFinished } from "vitest";

import { probe } from "../../../redis/server/probe.ts";
import { UserError } from "../../../lib/platform/user_error.ts";
import { redisUrl, startRedis } from "../../support/redis.ts";
import { startNode } from "../../support/redis_node.ts";
import { BOUNDED_MS } from "../../support/eventually.ts";

const TIMEOUT_MS = BOUNDED_MS;

/** Asserts that probing `url` fails and returns the user-facing message. */
async function probeError(url: string, timeoutMs = TIMEOUT_MS): Promise<string> {
  const error: unknown = await probe(url, timeoutMs).catch((caught: unknown) => caught);
  expect(error).toBeInstanceOf(UserError);
  const { message, exitCode, cause } = error as UserError;
  expect(message).not.toContain("\n");
  expect(message).not.toContain("hunter2");
  // The error must have no `cause`, because ioredis errors include the failed command, which may
  // contain the password.
  expect(cause).toBeUndefined();
  expect(exitCode).toBe(url.startsWith("redis") ? 1 : 2);
  return message;
}

/** Starts a TCP server and returns its port. */
async function listen(onConnection: (socket: Socket) => void): Promise<number> {
  const sockets = new Set<Socket>();
  const server = createServer((socket) => {
    sockets.add(socket);
    socket.on("error", () => {});
    onConnection(socket);
  });
  await new Promise<void>((resolve) => {
    server.listen(0, "127.0.0.1", resolve);
  });
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  return (server.address() as AddressInfo).port;
}

/** Starts a fake Redis server that only supports INFO and reports `version`. */
function startFakeRedis(version: string): Promise<number> {
  return listen((socket) => {
    socket.on("data", (data) => {
      for (const [, command] of data.toString().matchAll(/\*\d+\r\n\$\d+\r\n(\w+)\r\n/g)) {
        const info = `# Server\r\nredis_version:${version}\r\n`;
        const reply = `$${info.length}\r\n${info}\r\n`;
        socket.write(/info/i.test(command!) ? reply : `-ERR unknown command \`${command}\`\r\n`);
      }
    });
  });
}

describe("probe", () => {
  it("returns the configuration of a private server", async () => {
    const info = await probe(redisUrl(), TIMEOUT_MS);
    expect(info).toEqual({
      product: expect.stringMatching(/^(Redis|Valkey)$/),
      mode: "standalone",
      version: expect.stringMatching(/^\d+\.\d+\.\d+/),
      hz: 100,
      maxmemoryPolicy: "noeviction",
      memoryBytesMax: 0,
      memoryBytes: expect.any(Number),
      clientsMax: expect.any(Number),
      clients: expect.any(Number),
      pid: expect.any(Number),
    });
  });

  it("reports a refused connection", async () => {
    expect(await probeError("redis://127.0.0.1:1")).toBe(
      "cannot reach Redis at redis://127.0.0.1:1: connection refused; Redis >= 6.2 is required",
    );
  });

  it("reports a hostname that cannot be resolved", async () => {
    expect(await probeError("redis://:hunter2@no-such-host.invalid:6379")).toMatch(
      /^cannot reach Redis at redis:\/\/no-such-host.invalid:6379: (no such host|temporary failure)/,
    );
  });

  it("distinguishes a missing password from a wrong one", async () => {
    const { port } = await startRedis({ password: "hunter2" });
    const at = `cannot use Redis at redis://127.0.0.1:${port}`;
    expect(await probeError(`redis://127.0.0.1:${port}`)).toMatch(`${at}: a password is required`);
    const wrong = `${at}: invalid user name or password`;
    expect(await probeError(`redis://:hunter22@127.0.0.1:${port}`)).toBe(wrong);
    expect(await probeError(`redis://eve:hunter2@127.0.0.1:${port}`)).toBe(wrong);
  });

  it("accepts a password with special characters", async () => {
    const { url } = await startRedis({ password: "p@ss/w%rd:?#" });
    expect((await probe(url, TIMEOUT_MS)).hz).toBe(100);
  });

  it("works when CONFIG is disabled, as on managed services", async () => {
    const { url } = await startRedis({ extraArgs: ["--rename-command", "CONFIG", ""] });
    expect(await probe(url, TIMEOUT_MS)).toMatchObject({ hz: 100, maxmemoryPolicy: "noeviction" });
  });

  it("falls back to HELLO for the server version if INFO is denied", async () => {
    const { port } = await startRedis({
      extraArgs: ["--user", "eve", "on", ">hunter2", "+@all", "-@dangerous"],
    });
    expect(await probe(`redis://eve:hunter2@127.0.0.1:${port}`, TIMEOUT_MS)).toEqual({
      product: expect.stringMatching(/^(Redis|Valkey)$/),
      mode: "standalone",
      version: expect.stringMatching(/^\d+\.\d+\.\d+/),
    });
  });

  it.each([
    ["sentinel", "", "ends in ?sentinel=NAME"],
    ["sentinel", "/1", "ends in ?sentinel=NAME"],
    ["standalone", "?cluster", "remove ?cluster"],
    ["cluster", "?sentinel=main", "ends in ?cluster"],
  ])("corrects the URL of a server in %s mode", async (mode, query, advice) => {
    const port = await startFakeRedis(`7.0.0\r\nserver_mode:${mode}`);
    expect(await probeError(`redis://127.0.0.1:${port}${query}`)).toMatch(advice);
  });

  it("rejects a cluster without hash slots", async () => {
    const { port } = await startNode("cluster", {});
    expect(await probeError(`redis://127.0.0.1:${port}`)).toMatch("unassigned hash slots");
  });

  it("reports a primary name that Sentinel does not know", async () => {
    const { port } = await startNode("sentinel", {});
    expect(await probeError(`redis://127.0.0.1:${port}?sentinel=typo`)).toMatch(
      "no primary named typo",
    );
  });

  it("reports Valkey with its own version", async () => {
    const port = await startFakeRedis("7.2.4\r\nserver_name:valkey\r\nvalkey_version:9.0.1");
    const info = await probe(`redis://127.0.0.1:${port}`, TIMEOUT_MS);
    expect(info).toMatchObject({ product: "Valkey", version: "9.0.1" });
  });

  it("does not blame TLS if the server was full only briefly", async () => {
    let connections = 0;
    const port = await listen((socket) => {
      const isFull = connections++ === 0;
      socket.once("data", () => (isFull ? socket.resetAndDestroy() : socket.end("+PONG\r\n")));
    });
    const message = await probeError(`redis://127.0.0.1:${port}`);
    expect(message).toMatch("maxclients");
    expect(message).not.toMatch("TLS");
  });

  it("rejects a database number that is out of range", async () => {
    expect(await probeError(`${redisUrl()}/999`)).toBe(
      `cannot use Redis at ${redisUrl()}/999: the database number is out of range`,
    );
  });

  it.each(["5.0.7", "6.0.16", "2.8"])("rejects Redis %s as too old", async (version) => {
    const port = await startFakeRedis(version);
    expect(await probeError(`redis://127.0.0.1:${port}`)).toBe(
      `cannot use Redis at redis://127.0.0.1:${port}: the server is Redis ${version}; Redis >= 6.2 is required`,
    );
  });

  it.each(["6.2.0", "6.10.1", "7.2.4", "10.0.0"])("accepts Redis %s", async (version) => {
    const port = await startFakeRedis(version);
    expect(await probe(`redis://127.0.0.1:${port}`, TIMEOUT_MS)).toMatchObject({ version });
  });

  it("reports a protocol mismatch when the URL points to an HTTP server", async () => {
    const port = await listen((socket) => {
      socket.once("data", () => socket.end("HTTP/1.1 400 Bad Request\r\n\r\n"));
    });
    expect(await probeError(`redis://127.0.0.1:${port}`)).toBe(
      `cannot use Redis at redis://127.0.0.1:${port}: the server does not speak the Redis protocol; Redis >= 6.2 is required`,
    );
  });

  it("times out when the server never responds", async () => {
    const port = await listen(() => {});
    const beforeMs = performance.now();
    expect(await probeError(`redis://127.0.0.1:${port}`, 200)).toMatch("no response within 200 ms");
    expect(performance.now() - beforeMs).toBeLessThan(BOUNDED_MS);
  });

  it("reports a server that closes the connection", async () => {
    const port = await listen((socket) => socket.destroy());
    expect(await probeError(`redis://127.0.0.1:${port}`)).toMatch(/^cannot reach Redis at /);
  });

  it.each(["localhost:6379", "http://:hunter2@x", "", ":hunter2@host"])(
    "rejects the invalid URL %j without leaking it in the error",
    async (url) => {
      expect(await probeError(url)).toMatch(/^invalid Redis URL: expected redis:\/\//);
    },
  );
});
