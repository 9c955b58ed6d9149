/**
 * Runs the averaging protocol in a plain loop, and prints the observer's last result of each run. The
 * arguments are the numbers of robots and of runs.
 *
 * It has the simulator's default timing in steps of 1 ms, but draws a latency for each message instead
 * of each link. It has no copies, validation, byte counts, faults or seeds. It is JavaScript, so that it
 * spends no time on stripping types.
 *
 * @module
 */
import protocol from "./simulator_average.mjs";

const GOSSIP_MS = 100;
const LATENCY_MS_MAX = 10;
const WHEEL_SLOTS = 16;

const [robots, runs] = process.argv.slice(2).map(Number);
const below = (bound) => Math.floor(Math.random() * bound);
let arrivals;
let current;
let nowMs;

const robot = {
  random: Math.random,
  randomNeighbors() {
    const peer = below(robots - 1);
    return [peer < current ? peer + 1 : peer + 2];
  },
  send(to, name, { data }) {
    const atMs = nowMs + 1 + below(LATENCY_MS_MAX);
    arrivals[atMs % WHEEL_SLOTS].push({ to, from: current + 1, name, data });
  },
};

for (let i = 0; i < runs; i++) console.log(run());

function run() {
  arrivals = Array.from({ length: WHEEL_SLOTS }, () => []);
  const ticks = Array.from({ length: GOSSIP_MS }, () => []);
  const handlers = [];
  for (current = 0; current < robots; current++) {
    handlers.push(protocol.start(robot));
    ticks[below(GOSSIP_MS)].push(current);
  }
  const observer = protocol.observe();
  let result;
  for (nowMs = 0; nowMs <= GOSSIP_MS * protocol.parameters.rounds; nowMs++) {
    if (nowMs % GOSSIP_MS === 0) {
      const reports = new Map();
      for (current = 0; current < robots; current++)
        reports.set(current + 1, handlers[current].report());
      result = observer(reports);
    }
    for (const message of arrivals[nowMs % WHEEL_SLOTS]) {
      current = message.to - 1;
      handlers[current].onMessage(message);
    }
    arrivals[nowMs % WHEEL_SLOTS] = [];
    for (current of ticks[nowMs % GOSSIP_MS]) handlers[current].onTick();
  }
  return result;
}
