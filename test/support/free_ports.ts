/**
 * Finds free ports for programs that need an explicit port number.
 *
 * @module
 */
import { randomInt } from "node:crypto";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { createServer } from "node:net";

/**
 * Range of ports to try. It is below the ephemeral range, so the OS never assigns these ports to
 * another test.
 */
const FIRST = 10_000;
const END = 32_000;

/**
 * Each Vitest worker draws from its own part of the range. A port that one test has chosen but not
 * yet bound would otherwise look free to a test in another worker.
 */
const PARTS = 8;
const PART_SIZE = (END - FIRST) / PARTS;
const PART_FIRST = FIRST + (Number(process.env["VITEST_POOL_ID"] ?? 0) % PARTS) * PART_SIZE;

/** Ports are handed out in sequence, so that concurrent callers in one worker get different ones. */
let nextIndex = randomInt(PART_SIZE);

/** Returns `count` loopback ports that are free for both TCP and UDP. */
export async function freePorts(count: number): Promise<readonly number[]> {
  const ports = new Set<number>();
  while (ports.size < count) {
    const port = PART_FIRST + (nextIndex++ % PART_SIZE);
    if (await isFree(port)) ports.add(port);
  }
  return [...ports];
}

async function isFree(port: number): Promise<boolean> {
  const server = createServer();
  const socket = createSocket("udp4");
  try {
    await once(server.listen(port, "127.0.0.1"), "listening");
    await once(socket.bind(port, "127.0.0.1"), "listening");
    return true;
  } catch {
    return false;
  } finally {
    server.close();
    socket.close();
  }
}
