/** Tests how a failure to connect is explained. */
import { once } from "node:events";
import { type AddressInfo, createServer, Socket } from "node:net";
import { expect, onTestFinished, test, vi } from "vitest";

import { explainFailure, ProbeError, RedisRejectedError } from "../../redis/errors.ts";

const REQUIRED = "; Redis >= 6.2 is required";
const LIMIT_HINT = "(the server may have reached its connection limit, maxclients)";

function explain(code: string, message: string, tls = false, port = 1) {
  return explainFailure(
    "URL",
    { host: "127.0.0.1", port, tls },
    code === "unsupported" || code === "unusable" || code === "silent"
      ? new ProbeError(code, message)
      : Object.assign(new Error(message), { code }),
  );
}

test.each([
  ["", "WRONGPASS", true, "invalid user name or password"],
  ["", "NOPERM xadd\nmore", true, "missing ACL permission: NOPERM xadd"],
  ["CERT_HAS_EXPIRED", "", true, "the certificate has expired"],
  ["unsupported", "the server is Redis 5", true, `the server is Redis 5${REQUIRED}`],
  ["unusable", "the server is loading", false, "the server is loading"],
  ["", "Protocol error", false, `the server does not speak the Redis protocol${REQUIRED}`],
])("explains why a server is unusable: %s %j", async (code, message, isFinal, reason) => {
  const error = await explain(code, message);
  expect(error.message).toBe(`cannot use Redis at URL: ${reason}`);
  expect(error instanceof RedisRejectedError).toBe(isFinal);
});

test.each([
  ["ECONNREFUSED", "connect", true, "connection refused"],
  ["EOTHER", "", false, "EOTHER"],
  ["silent", "no response", false, "no response"],
  ["silent", "no response", true, "no response (if the server does not use TLS, use redis://)"],
  ["EPIPE", "", true, `the connection was reset ${LIMIT_HINT}`],
  ["EPIPE", "", false, "the connection was reset (if the server requires TLS, use rediss://)"],
])("explains why a server is unreachable: %s %j (TLS: %s)", async (code, message, tls, reason) => {
  expect((await explain(code, message, tls)).message).toBe(
    `cannot reach Redis at URL: ${reason}${REQUIRED}`,
  );
});

test.each<[string, (socket: Socket) => void, number, string]>([
  [
    "states its reason",
    (socket) => socket.end("-ERR max number of clients"),
    0,
    "has been reached",
  ],
  ["answers a PING", (socket) => socket.on("data", () => socket.end("+PONG")), 1, LIMIT_HINT],
  ["stays silent", (socket) => socket.unref(), 2, "use rediss://"],
])("after a closed connection, probes a server that %s", async (_, serve, timeouts, reason) => {
  const server = createServer({ allowHalfOpen: true }, serve).listen(0, "127.0.0.1");
  onTestFinished(() => void server.close());
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  // The test emits the timeouts, because a real one could precede the reply on a busy machine.
  const timer = vi.spyOn(Socket.prototype, "setTimeout").mockReturnThis();
  onTestFinished(() => timer.mockRestore());
  const failure = explain("", "Connection is closed.", false, port);
  expect(timer).toHaveBeenCalledExactlyOnceWith(500);
  const probe = timer.mock.contexts[0] as Socket;
  await once(probe, "connect");
  for (let i = 0; i < timeouts; i++) probe.emit("timeout");
  expect((await failure).message).toContain(reason);
});
