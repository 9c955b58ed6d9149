import assert from "node:assert/strict";
import { AsyncLocalStorage } from "node:async_hooks";
import { once } from "node:events";
import http from "node:http";
import net from "node:net";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { conforms, FLOOD_BYTES, listen, next, type Peers } from "./peers.ts";

const echo: http.RequestListener = (request, response) => void request.pipe(response);

const setHeaders: http.RequestListener = (request, response) => {
  response.sendDate = request.url !== "/none";
  response.writeHead(201, request.url === "/own" ? ["date", "today"] : { "X-A": "b" }).end();
};

const tellPort: http.RequestListener = ({ socket }, response) =>
  void response.setHeader("port", socket.remotePort!).end();

const hangUp: http.RequestListener = ({ socket, url }, response) => {
  if (url === "/") socket.destroy();
  else response.write("part", () => socket.destroy());
};

const reset: http.RequestListener = ({ socket }) => void socket.resetAndDestroy();

const answerSlowly: http.RequestListener = ({ url }, response) =>
  void sleep(url === "/slow" ? 20 : 0).then(() => response.end(url));

const causeOf = (error: Error): unknown => (error.cause as NodeJS.ErrnoException).code;

conforms("a response has the standard headers, with the current date", async (peers) => {
  await serve(peers, {}, setHeaders, async (url) => {
    const beforeMs = Date.now();
    const { statusCode, rawHeaders, headers } = await get(url);
    const names = rawHeaders.filter((_, index) => index % 2 === 0);
    assert.deepEqual(names, ["X-A", "Date", "Connection", "Keep-Alive", "Transfer-Encoding"]);
    assert.equal(statusCode, 201);
    // The real header comes from a cache, which a busy thread refreshes late.
    assert.ok(Math.abs(Date.parse(headers.date!) - beforeMs) < 600_000);
    assert.deepEqual((await get(`${url}/own`)).headersDistinct["date"], ["today"]);
    assert.equal((await get(`${url}/none`)).headers.date, undefined);
  });
});

conforms("fetch and http.request stream large bodies in both directions", async (peers) => {
  const body = "0123456789".repeat(70_000);
  await serve(peers, {}, echo, async (url) => {
    const response = await fetch(url, { method: "POST", body });
    assert.ok(response instanceof Response);
    assert.ok((await response.text()) === body);
    const request = http.request(url, { method: "PUT" }).end(body);
    assert.ok((await text(await next<http.IncomingMessage>(request, "response"))) === body);
  });
});

conforms("an agent reuses its connection and queues requests beyond maxSockets", async (peers) => {
  await serve(peers, { keepAliveTimeout: 0 }, tellPort, async (url) => {
    const agent = new http.Agent({ keepAlive: true, maxSockets: 1 });
    const responses = await Promise.all([get(url, { agent }), get(url, { agent })]);
    responses.push(await get(url, { agent }));
    assert.equal(new Set(responses.map(({ headers }) => headers["port"])).size, 1);
    agent.destroy();
  });
});

conforms("a refused or dropped request fails with the usual error", async (peers) => {
  await serve(peers, {}, hangUp, async (url) => {
    await assert.rejects(get(url), { code: "ECONNRESET", message: "socket hang up" });
    await assert.rejects(get(`${url}/part`), { code: "ECONNRESET", message: "aborted" });
    assert.equal(await fetch(url).catch(causeOf), "UND_ERR_SOCKET");
    assert.equal(await fetch(`http://${peers.serverIp}:2`).catch(causeOf), "ECONNREFUSED");
  });
});

conforms("a reset fails a request with ECONNRESET", async (peers) => {
  await serve(peers, {}, reset, async (url) => {
    await assert.rejects(get(url), { code: "ECONNRESET", syscall: "read" });
    assert.equal(await fetch(url).catch(causeOf), "ECONNRESET");
  });
});

conforms("a client that half-closes after its request receives the response", async (peers) => {
  await serve(peers, {}, tellPort, async (url) => {
    const socket = net.connect(Number(new URL(url).port), peers.serverIp);
    assert.match(await text(socket.end("GET / HTTP/1.1\r\nHost: a\r\n\r\n")), /^HTTP\/1.1 200 /);
  });
});

conforms("an unread response blocks the server, and then arrives in full", async (peers) => {
  const blocked = Promise.withResolvers<number>();
  const flood = async (response: http.ServerResponse): Promise<void> => {
    const chunk = Buffer.alloc(64 * 1024, "a");
    let size = 0;
    for (; response.writableLength === 0 && size < FLOOD_BYTES; size += chunk.length) {
      response.write(chunk);
      await sleep(0);
    }
    blocked.resolve(size);
    response.end();
  };
  await serve(
    peers,
    {},
    (_, response) => void flood(response),
    async (url) => {
      const response = await next<http.IncomingMessage>(http.get(url), "response");
      const size = await blocked.promise;
      assert.ok(size < FLOOD_BYTES);
      assert.equal((await text(response)).length, size);
    },
  );
});

conforms("a client's timeout closes the server's response", async (peers) => {
  const controller = new AbortController();
  const arrived = Promise.withResolvers<void>();
  const closed = Promise.withResolvers<boolean>();
  const handler: http.RequestListener = (_, response) => {
    response.on("close", () => closed.resolve(response.writableFinished));
    arrived.resolve();
  };
  await serve(peers, {}, handler, async (url) => {
    const pending = fetch(url, { signal: controller.signal });
    await arrived.promise;
    controller.abort();
    await assert.rejects(pending, { name: "AbortError" });
    assert.equal(await closed.promise, false);
    await assert.rejects(fetch(url, { signal: AbortSignal.timeout(20) }), { name: "TimeoutError" });
    const request = http.get(url, { timeout: 20 });
    await once(request, "timeout");
    await once(request.destroy(), "error");
  });
});

for (const [limit, sent, options] of [
  ["headersTimeout", "GET / HTTP/1.1\r\n", { headersTimeout: 50 }],
  [
    "requestTimeout",
    "PUT / HTTP/1.1\r\nHost: a\r\nContent-Length: 9\r\n\r\npart",
    { requestTimeout: 50 },
  ],
] as const) {
  conforms(`${limit} answers an incomplete request with 408`, async (peers) => {
    await serve(
      peers,
      { ...options, connectionsCheckingInterval: 10 },
      () => {},
      async (url) => {
        const startMs = performance.now();
        assert.match(await exchange(url, sent), /^HTTP\/1.1 408 /);
        assert.ok(performance.now() - startMs >= 50);
      },
    );
  });
}

conforms("keepAliveTimeout closes an idle connection", async (peers) => {
  const options = { keepAliveTimeout: 20, keepAliveTimeoutBuffer: 0 };
  await serve(peers, options, echo, async (url) => {
    const answer = await exchange(url, "GET / HTTP/1.1\r\nHost: a\r\n\r\n");
    assert.match(answer, /^HTTP\/1.1 200 [^]*Connection: keep-alive/);
  });
});

conforms("pipelined requests are answered in order, and garbage with 400", async (peers) => {
  await serve(peers, {}, answerSlowly, async (url) => {
    const first = "GET /slow HTTP/1.1\r\nHost: a\r\n\r\n";
    const second = "GET /fast HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n";
    assert.match(await exchange(url, first + second), /\/slowHTTP[^]*\/fast$/);
    assert.match(await exchange(url, "?"), /^HTTP\/1.1 400 /);
  });
});

conforms("an upgraded connection carries raw bytes", async (peers) => {
  await serve(peers, {}, echo, async (url, server) => {
    server.on("upgrade", (_, socket) => {
      socket.write("HTTP/1.1 101 OK\r\nConnection: Upgrade\r\nUpgrade: echo\r\n\r\n");
      socket.pipe(socket);
    });
    const request = http.get(url, { headers: { connection: "Upgrade", upgrade: "echo" } });
    const [, socket] = (await once(request, "upgrade")) as [unknown, net.Socket];
    assert.equal(await text(socket.end("raw")), "raw");
  });
});

conforms("each response arrives in the async context of its request", async (peers) => {
  const storage = new AsyncLocalStorage<string>();
  await serve(peers, {}, echo, async (url, server) => {
    for (const name of ["first", "second"]) {
      const seen = await new Promise((resolve) => {
        const onResponse = (response: http.IncomingMessage): void =>
          void response.resume().on("end", () => resolve(storage.getStore()));
        storage.run(name, () => http.get(url, onResponse));
      });
      assert.equal(seen, name);
    }
    // An error comes from the reused socket instead of the parser.
    server.removeAllListeners("request").on("request", hangUp);
    const request = storage.run("third", () => http.get(url));
    const failed = new Promise((resolve) => request.on("error", () => resolve(storage.getStore())));
    assert.equal(await failed, "third");
  });
});

async function serve(
  peers: Peers,
  options: http.ServerOptions,
  handler: http.RequestListener,
  use: (url: string, server: http.Server) => Promise<void>,
): Promise<void> {
  const server = http.createServer(options, handler);
  const port = await peers.server(() => listen(server, peers.serverIp));
  try {
    await peers.client(() => use(`http://${peers.serverIp}:${port}`, server));
  } finally {
    await peers.server(() => server.close().closeAllConnections());
  }
}

/** Returns the response once its body has arrived. */
async function get(url: string, options: http.RequestOptions = {}): Promise<http.IncomingMessage> {
  const [response] = (await once(http.get(url, options), "response")) as [http.IncomingMessage];
  await text(response);
  return response;
}

/** Sends raw text, and returns everything that the server sends until it closes the connection. */
async function exchange(url: string, sent: string): Promise<string> {
  const { port, hostname } = new URL(url);
  const socket = net.connect(Number(port), hostname);
  let received = "";
  // On a busy machine, the server may give up before it has read anything, and then resets.
  socket.on("data", (chunk) => (received += chunk.toString())).on("error", () => {});
  socket.write(sent);
  await next(socket, "close");
  return received;
}
