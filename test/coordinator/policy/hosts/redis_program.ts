/**
 * A stand-in for Redis that executes each connection's commands in order and at most once. It
 * prints the names of the hosts that reach it. Its argument is the duration of a lease.
 *
 * @module
 */
import { createSocket } from "node:dgram";
import { type Command, REDIS_PORT, REPORT_MS, SimulatedRedis } from "./simulated_redis.ts";

const startMs = Date.now();
const redis = new SimulatedRedis(Date.now, Number(process.argv[2]));
const lastNumbers = new Map<string, number>();
const reportedMs = new Map<string, number>();

console.log("started");
const socket = createSocket("udp4", (bytes, { address, port }) => {
  const command = JSON.parse(String(bytes)) as Command;
  const { host, generation, number, sentMs, method, args } = command;
  // A real server never receives commands from before its restart, which closes its connections.
  if (!("method" in command) || sentMs < startMs || number <= (lastNumbers.get(host) ?? 0)) return;
  lastNumbers.set(host, number);
  if (Date.now() >= (reportedMs.get(host) ?? 0) + REPORT_MS) {
    reportedMs.set(host, Date.now());
    console.log(host);
  }
  const run = redis[method] as (host: string, ...args: readonly unknown[]) => unknown;
  const result = run.call(redis, `${host}/${generation}`, ...args) ?? null;
  socket.send(JSON.stringify({ number, result }), port, address);
}).bind(REDIS_PORT);
