/** Tests the HTTP transport: batching, retransmission and handling of malicious requests. */
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer, type Server } from "node:http";
import { createServer as createSecureServer } from "node:https";
import type { AddressInfo } from "node:net";
import { Readable } from "node:stream";
import { expect, onTestFinished, test, vi } from "vitest";

import { seededRandom } from "../../../../lib/random.ts";
import { FaultyTransport } from "../../../../lib/faults/faulty_transport.ts";
import { BODY_BYTES_MAX, pack } from "../../../../mesh/transport/http/body.ts";
import {
  CONTENT_TYPE,
  HttpTransport,
  type HttpTransportOptions,
} from "../../../../mesh/transport/http/http_transport.ts";
import { GossipClient } from "../../../../mesh/transport/http/gossip_client.ts";
import { urlOf } from "../../../../mesh/transport/http/gossip_url.ts";
import { Keyring } from "../../../../mesh/transport/datagrams/keyring.ts";
import { PostMedium } from "../../../../mesh/transport/http/post_medium.ts";
import { nodeId } from "../../../../lib/ids.ts";
import { NODE_PLATFORM } from "../../../../lib/platform/platform.ts";
import { randomize } from "../../../../lib/faults/corruption.ts";
import { createSelfSignedCertificate } from "../../../support/certificate.ts";
import { eventually } from "../../../support/eventually.ts";
import { runs } from "../../../support/runs.ts";

const KEY = new Uint8Array(32).fill(7);

interface Receiver {
  readonly transport: HttpTransport;
  readonly texts: string[];
}

async function open(
  self: string,
  address: string,
  options: Partial<HttpTransportOptions> = {},
): Promise<Receiver> {
  const transport = new HttpTransport({ self, address, ...options });
  onTestFinished(() => transport.close());
  const texts: string[] = [];
  await transport.start({
    message: (bytes, from) => void texts.push(`${from}: ${Buffer.from(bytes).toString()}`),
    malformed() {},
    lost() {},
  });
  return { transport, texts };
}

async function listen(server: Server, port = 0): Promise<number> {
  await once(server.listen(port, "127.0.0.1"), "listening");
  onTestFinished(() => {
    server.closeAllConnections();
    server.close();
  });
  return (server.address() as AddressInfo).port;
}

/** Starts two servers with one transport each. */
async function startPair(options: Partial<HttpTransportOptions> = {}, secure?: object) {
  const servers = [0, 1].map(() => (secure ? createSecureServer(secure) : createServer()));
  const scheme = secure ? "https" : "http";
  const receivers: Receiver[] = [];
  for (const [i, server] of servers.entries()) {
    const address = `${scheme}://127.0.0.1:${await listen(server)}`;
    const receiver = await open("ab"[i]!, address, options);
    server.on("request", receiver.transport.listener);
    receivers.push(receiver);
  }
  const [a, b] = receivers as [Receiver, Receiver];
  a.transport.setAddress("b", b.transport.address);
  return { a, b, servers };
}

function createMedium(): PostMedium {
  const options = { address: urlOf("127.0.0.1:9"), keys: () => new Keyring().all, onRejected() {} };
  return new PostMedium(nodeId("a"), new GossipClient(options));
}

/** Dials `address` until a failure other than a timeout is reported. */
function rejectionAt(transport: HttpTransport, address: string): Promise<unknown> {
  return new Promise((resolve) => {
    transport.onRejected((rejection) => {
      if (!rejection.detail?.startsWith("no response")) resolve(rejection);
    });
    transport.connect(address);
  });
}

function request(options: RequestInit, headers: Record<string, string> = {}): Request {
  const all = { "content-type": CONTENT_TYPE, "hearsay-address": "127.0.0.1:9", ...headers };
  return new Request("http://127.0.0.1/gossip", { method: "POST", ...options, headers: all });
}

test("batches messages and reuses connections", async () => {
  const { a, b, servers } = await startPair();
  let requests = 0;
  let connections = 0;
  servers[1]!.on("request", () => (requests += 1)).on("connection", () => (connections += 1));
  await a.transport.send(b.transport.self, Buffer.from("hello"));
  await eventually(() => b.texts.length === 1);
  const before = requests;
  for (let i = 0; i < 100; i++) void a.transport.send(b.transport.self, Buffer.from(`${i}`));
  await eventually(() => b.texts.length === 101);
  expect(requests - before).toBeLessThanOrEqual(3);
  expect(connections).toBeLessThanOrEqual(2);
});

test("delivers a message that was sent before the receiving server started", async () => {
  const server = createServer();
  const port = await listen(server);
  await new Promise((resolve) => server.close(resolve));
  const a = await open("a", "127.0.0.1:9");
  a.transport.setAddress("b", `127.0.0.1:${port}`);
  await a.transport.send("b" as never, Buffer.from("hello"));
  const b = await open("b", `127.0.0.1:${port}`);
  await listen(server.on("request", b.transport.listener), port);
  await eventually(() => b.texts.length === 1);
  expect(b.texts).toEqual(["a: hello"]);
});

test("backs off after HTTP 400 and resumes sending once a request arrives from the peer", async () => {
  let requests = 0;
  const server = createServer((_, response) => {
    requests += 1;
    response.writeHead(400).end();
  });
  const address = urlOf(`127.0.0.1:${await listen(server)}`);
  const medium = createMedium();
  onTestFinished(() => medium.close());
  medium.route(nodeId("b"), address);
  const send = (): Promise<void> => medium.send(nodeId("b"), Uint8Array.of(1));
  for (let i = 0; i < 100; i++) await send();
  expect(requests).toBeLessThan(10);
  const before = requests;
  medium.respond([], address, () => {});
  await send();
  expect(requests).toBe(before + 1);
});

test("retries within seconds, however long a proxy has answered in place of the peer", async () => {
  let requests = 0;
  const server = createServer((_, response) => {
    requests += 1;
    response.writeHead(404).end();
  });
  const address = urlOf(`127.0.0.1:${await listen(server)}`);
  const medium = createMedium();
  onTestFinished(() => medium.close());
  medium.route(nodeId("b"), address);
  const realNow = performance.now.bind(performance);
  let skippedMs = 0;
  using _now = vi.spyOn(performance, "now").mockImplementation(() => realNow() + skippedMs);
  for (let attempt = 0; attempt < 12; attempt++) {
    await medium.send(nodeId("b"), Uint8Array.of(1));
    skippedMs += 5000;
  }
  expect(requests).toBeGreaterThan(8);
});

test("does not hang if a server responds with a protocol upgrade", async () => {
  let requests = 0;
  const server = createServer();
  server.on("connection", (socket) =>
    socket.on("data", () => {
      requests += 1;
      socket.end("HTTP/1.1 101 Switching Protocols\r\nconnection: upgrade\r\nupgrade: x\r\n\r\n");
    }),
  );
  const medium = createMedium();
  medium.route(nodeId("b"), urlOf(`127.0.0.1:${await listen(server)}`));
  await medium.send(nodeId("b"), Uint8Array.of(1));
  await medium.close();
  expect(requests).toBe(1);
});

test("delivers each message once under 30% packet loss", async () => {
  const plan = { rules: [{ kind: "loss", rate: 0.3 } as const] };
  const { a, b } = await startPair({
    keys: [KEY],
    through: (inner) => new FaultyTransport({ inner, plan, seed: inner.self }),
  });
  const sent = Array.from({ length: 200 }, (_, i) => `a: ${i}`);
  for (const text of sent) await a.transport.send(b.transport.self, Buffer.from(text.slice(3)));
  await eventually(() => b.texts.length >= sent.length);
  expect(b.texts.toSorted()).toEqual(sent.toSorted());
});

test("delivers over HTTPS with a custom CA", async (context) => {
  const files = createSelfSignedCertificate(context);
  const [cert, key] = [files.cert, files.key].map((file) => readFileSync(file, "utf8"));
  const { a, b } = await startPair({ ca: cert! }, { cert, key });
  await a.transport.send(b.transport.self, Buffer.from("hello"));
  await eventually(() => b.texts.length === 1);
  expect(b.texts).toEqual(["a: hello"]);
});

test("handle() works as a Fetch API request handler", async () => {
  const server = createServer();
  const address = `127.0.0.1:${await listen(server)}`;
  const a = await open("a", `${address}/a`);
  const b = await open("b", `${address}/b`);
  server.on("request", async ({ url, method, headers }, response) => {
    const body = Readable.toWeb(response.req) as ReadableStream;
    const entries = Object.entries(headers) as [string, string][];
    const options = { method: method!, headers: entries, body, duplex: "half" as const };
    const { transport } = url === "/a" ? a : b;
    const reply = await transport.handle(
      new Request(`http://${address}${url}`, options),
      response.req.socket.remoteAddress,
    );
    response.writeHead(reply.status, Object.fromEntries(reply.headers));
    response.end(await reply.bytes());
  });
  a.transport.connect(`${address}/b`);
  await a.transport.send(a.transport.self, Buffer.from("to myself"));
  a.transport.onPeer(({ id }) => void a.transport.send(id, Buffer.from("hello")));
  await eventually(() => b.texts.length === 1);
  expect([a.texts, b.texts]).toEqual([["a: to myself"], ["a: hello"]]);
});

test("rejects invalid requests with the appropriate HTTP status code", async () => {
  const { transport } = await open("a", "127.0.0.1:8081", { insecure: true });
  const body = pack([Uint8Array.of(1, 2, 3)]);
  const statuses: [number, Request][] = [
    [405, new Request("http://127.0.0.1/gossip")],
    [415, request({ body }, { "content-type": "application/json" })],
    [400, request({ body }, { "hearsay-address": "no address" })],
    [400, request({ body: Uint8Array.of(200) })],
    [413, request({ body: new Uint8Array(BODY_BYTES_MAX + 1) })],
    [200, request({ body })],
    [200, request({})],
  ];
  for (const [status, each] of statuses) {
    expect((await transport.handle(each, "127.0.0.1")).status, `${status}`).toBe(status);
  }
  await transport.close();
  const closed = await transport.handle(request({ body }));
  expect([closed.status, closed.headers.get("connection")]).toEqual([503, "close"]);
});

test("rejects malformed addresses and requires a cluster key for non-loopback addresses", () => {
  expect(() => new HttpTransport({ self: "a", address: "10.0.0.1:8081" })).toThrow(
    'cannot listen on non-loopback address http://10.0.0.1:8081/gossip without encryption: set a cluster key or pass "insecure: true"',
  );
  expect(() => new HttpTransport({ self: "a", address: "a b" })).toThrow(
    'address must be host:port or an HTTP URL, got "a b"',
  );
});

test("rejects an advertised address that peers cannot reach", async () => {
  for (const address of ["0.0.0.0:8081", "[::]:8081"])
    await expect(open("a", address, { keys: [KEY] })).rejects.toThrow("wildcard address");
  const { transport } = await open("a", "localhost:8081", { keys: [KEY] });
  expect(() => transport.checkAddress("203.0.113.9:8081")).toThrow("advertises the loopback");
});

test("accepts a remote seed while an address that can change is loopback", () => {
  const transport = new HttpTransport({ self: "a", address: () => "127.0.0.1:8081", keys: [KEY] });
  expect(() => transport.checkAddress("203.0.113.9:8081")).not.toThrow();
});

test("resolves its own record of a service name to the advertised address", async () => {
  const platform = { ...NODE_PLATFORM, lookup: async () => ["fd00::1", "fd00::2"] };
  const { transport } = await open("a", "[fd00::1]:8081", { keys: [KEY], platform });
  expect(await transport.resolveAll("scores.test:8081")).toMatchObject([
    { address: transport.address },
    { address: "http://scores.test:8081/gossip#fd00::2" },
  ]);
});

test("connects to a peer that takes over a second to respond", async () => {
  const server = createServer((...args) => setTimeout(b.transport.listener, 1200, ...args));
  const b = await open("b", `127.0.0.1:${await listen(server)}`);
  const a = await open("a", "127.0.0.1:9");
  let responder: string | undefined;
  await eventually(() => {
    a.transport.connect(b.transport.address, (id) => (responder = id));
    return responder !== undefined;
  });
  expect(responder).toBe("b");
});

test("never sends requests to an unverified address", async () => {
  let requests = 0;
  const port = await listen(
    createServer((_, response) => {
      requests += 1;
      response.end();
    }),
  );
  const { transport, texts } = await open("a", "127.0.0.1:8081", { keys: [KEY] });
  const random = seededRandom("hostile");
  for (let i = 0; i < runs(500, 20_000); i++) {
    const datagram = randomize(new Uint8Array(60), random);
    // Cycle through all datagram kinds, including invalid ones.
    datagram[0] = i % 5;
    const headers = { "hearsay-address": `127.0.0.1:${port}` };
    const response = await transport.handle(request({ body: pack([datagram]) }, headers));
    expect(response.status).toBe(403);
  }
  await new Promise((resolve) => setTimeout(resolve, 500));
  expect(requests).toBe(0);
  expect(texts).toEqual([]);
});

test("connect() reports the responder at an address that differs from the advertised one", async () => {
  const { a, b } = await startPair();
  const ids = [a, b, b].map(
    ({ transport }) =>
      new Promise((resolve) => a.transport.connect(`${transport.address}/alias`, resolve)),
  );
  expect(await Promise.all(ids)).toEqual(["a", "b", "b"]);
});

test("exchanges messages with a removed peer that returns", async () => {
  const { a, b } = await startPair();
  await a.transport.send(b.transport.self, Buffer.from("before"));
  await eventually(() => b.texts.includes("a: before"));
  a.transport.removePeer("b");
  await b.transport.send(a.transport.self, Buffer.from("back"));
  await eventually(() => a.texts.includes("b: back"));
  await a.transport.send(b.transport.self, Buffer.from("after"));
  await eventually(() => b.texts.includes("a: after"));
  expect(b.texts).toEqual(["a: before", "a: after"]);
});

test.each([
  ["key", { keys: [KEY] }, { keys: [new Uint8Array(32)] }],
  ["key", {}, { keys: [KEY] }],
  ["encryption", {}, { insecure: true }],
  ["encryption", { insecure: true }, {}],
  ["cluster", { cluster: "staging" }, {}],
])("reports a mismatch of %s with the dialed address", async (reason, local, remote) => {
  const { b } = await startPair(remote);
  const { transport } = await open("c", "127.0.0.1:9", local);
  const address = `${b.transport.address}/alias`;
  expect(await rejectionAt(transport, address)).toMatchObject({ address, reason });
});

test.each([
  ["http://127.0.0.1:1", "connection refused"],
  ["http://127.0.0.1:PORT", "status 404"],
  ["https://127.0.0.1:PORT", "may not use HTTPS"],
])("reports the failure of %s as %j", async (address, detail) => {
  const port = await listen(createServer((_, response) => response.writeHead(404).end()));
  const { transport } = await open("a", "127.0.0.1:9");
  expect(await rejectionAt(transport, address.replace("PORT", `${port}`))).toMatchObject({
    reason: address.startsWith("https") ? "tls" : "http",
    detail: expect.stringContaining(detail),
  });
});

test("ignores a response whose address header was changed in transit", async () => {
  const b = await open("b", "127.0.0.1:9", { keys: [KEY] });
  const relay = createServer(async (incoming, response) => {
    const body = Buffer.concat(await incoming.toArray());
    const reply = await b.transport.handle(
      request({ body }, incoming.headers as Record<string, string>),
    );
    response.writeHead(200, {
      ...Object.fromEntries(reply.headers),
      "hearsay-address": "127.0.0.1:1",
    });
    response.end(await reply.bytes());
  });
  const { transport } = await open("a", "127.0.0.1:8", { keys: [KEY] });
  expect(await rejectionAt(transport, `127.0.0.1:${await listen(relay)}`)).toMatchObject({
    detail: "invalid response signature",
  });
});

test("accepts a seed name's certificate from replicas that advertise IP addresses", async (context) => {
  const files = createSelfSignedCertificate(context, "DNS:scores.test");
  const [cert, key] = [files.cert, files.key].map((file) => readFileSync(file, "utf8"));
  const platform = { ...NODE_PLATFORM, lookup: async () => ["127.0.0.1"] };
  const { a, b, servers } = await startPair({ ca: cert!, keys: [KEY], platform }, { cert, key });
  expect(await rejectionAt(b.transport, a.transport.address)).toMatchObject({
    detail: expect.stringContaining("does not match certificate"),
  });
  const seed = `scores.test:${new URL(b.transport.address).port}`;
  const [record] = await a.transport.resolveAll(seed);
  a.transport.connect(record!.address);
  const [{ headers, socket }] = await once(servers[1]!, "request");
  expect([headers.host, socket.servername]).toEqual([seed, "scores.test"]);
  await a.transport.send(b.transport.self, Buffer.from("hello"));
  await eventually(() => b.texts.length === 1);
});
