/**
 * A TCP proxy that limits the bandwidth between Redis and its clients.
 *
 * @module
 */
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";

/** Connections take turns on the link, each for as many bytes as pass in this time. */
const TURN_MS = 4;

/** Unused time that the link may make up for, because timers fire late on a busy machine. */
const CATCH_UP_MS = 50;

export interface SlowLink extends Disposable {
  /** The Redis URL that leads through the link. */
  readonly url: string;
  /** Bytes that have passed toward Redis (`up`) and toward the clients (`down`). */
  readonly bytes: { readonly up: number; readonly down: number };
}

/** Opens a link to a local Redis. All connections share `mbitPerSec` in each direction. */
export async function slowLink(redisUrl: string, mbitPerSec: number): Promise<SlowLink> {
  const url = new URL(redisUrl);
  const target = { host: url.hostname, port: Number(url.port), noDelay: true };
  const bytesPerMs = 125 * mbitPerSec;
  const turnBytes = Math.ceil(TURN_MS * bytesPerMs);
  const bytes = { up: 0, down: 0 };
  const freeAtMs = { up: 0, down: 0 };
  const sockets = new Set<Socket>();

  async function forward(from: Socket, to: Socket, direction: "up" | "down"): Promise<void> {
    sockets.add(from.on("error", () => {}));
    try {
      for await (const data of from as AsyncIterable<Buffer>) {
        for (let at = 0; at < data.length && !to.destroyed; at += turnBytes) {
          const piece = data.subarray(at, at + turnBytes);
          const nowMs = performance.now();
          const startMs = Math.max(freeAtMs[direction], nowMs - CATCH_UP_MS);
          freeAtMs[direction] = startMs + piece.length / bytesPerMs;
          if (freeAtMs[direction] > nowMs) await sleep(freeAtMs[direction] - nowMs);
          bytes[direction] += piece.length;
          to.write(piece);
        }
      }
    } catch {
      // A reset ends the connection like an orderly close.
    }
    sockets.delete(from);
    to.end();
  }

  const server = createServer({ noDelay: true }, (client) => {
    const redis = connect(target);
    void forward(client, redis, "up");
    void forward(redis, client, "down");
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  url.host = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  return {
    url: url.href,
    bytes,
    [Symbol.dispose]() {
      server.close();
      for (const socket of sockets) socket.destroy();
    },
  };
}
