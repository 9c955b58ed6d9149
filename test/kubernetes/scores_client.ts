/**
 * The client pod of check.sh. Writes through the service on keep-alive connections until SIGTERM,
 * without retries. Then checks that no request failed and that each replica has every write.
 *
 * @module
 */
import assert from "node:assert/strict";
import { once } from "node:events";
import { Agent, type IncomingMessage, request } from "node:http";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";

/** Each writer's pause between requests. The slow writers are idle when their replica stops. */
const PAUSES_MS = [20, 20, 20, 50, 50, 50, 500, 500, 1000, 2000, 3000, 3000];
const REQUEST_TIMEOUT_MS = 30_000;
/** Time for replication, and for cached DNS records of the old pods to expire. */
const CONVERGENCE_TIMEOUT_MS = 120_000;

const namespace = process.argv[2]!;
const acknowledged: string[] = [];
const failures: string[] = [];
let connections = 0;
const stop = new AbortController();
process.on("SIGTERM", () => stop.abort());

console.log("writing");
await Promise.all(PAUSES_MS.map(write));
console.log(
  `${acknowledged.length} writes on ${connections} connections, ${failures.length} failed requests`,
);
for (const pod of ["scores-0", "scores-1", "scores-2"]) {
  const lost = await countLost(`${pod}.scores-peers:8081`);
  console.log(`${pod}: ${lost} lost writes`);
  assert.equal(lost, 0);
}
assert.deepEqual(failures, []);
assert(connections >= 2 * PAUSES_MS.length, "the rollout did not move every writer");
assert(acknowledged.length > 10 * connections, "the connections were not kept alive");
for (const suffix of ["", `.${namespace}`, `.${namespace}.svc`]) {
  for (const host of [`scores${suffix}`, `scores-0.scores-peers${suffix}:8081`])
    assert.equal((await fetch(`http://${host}/health`)).status, 200, host);
}

async function write(pauseMs: number, writer: number): Promise<void> {
  const agent = new Agent({ keepAlive: true });
  const headers = { authorization: `Bearer ${process.env["TOKEN"]!.trim()}` };
  for (let i = 0; !stop.signal.aborted; i++) {
    const player = `${writer}-${i}`;
    try {
      const signal = AbortSignal.timeout(REQUEST_TIMEOUT_MS);
      const url = `http://scores/update?playerId=${player}&score=1`;
      const sent = request(url, { method: "POST", agent, headers, signal }).end();
      const [response] = (await once(sent, "response")) as [IncomingMessage];
      if (!sent.reusedSocket) connections += 1;
      assert.equal(response.statusCode, 200, await text(response));
      acknowledged.push(player);
    } catch (error) {
      failures.push(`${new Date().toISOString()} ${player}: ${String(error)}`);
    }
    await sleep(pauseMs);
  }
}

async function countLost(host: string): Promise<number> {
  const deadline = AbortSignal.timeout(CONVERGENCE_TIMEOUT_MS);
  for (;;) {
    try {
      const scores = (await (await fetch(`http://${host}/state`)).json()) as object;
      const lost = acknowledged.filter((player) => !(player in scores)).length;
      if (lost === 0 || deadline.aborted) return lost;
    } catch (error) {
      if (deadline.aborted) throw error;
    }
    await sleep(1000);
  }
}
