/**
 * Tests that one hour of clock skew does not block writes or bring back old scores, even after the
 * clock is corrected.
 */
import { expect, test } from "vitest";

import { eventually } from "../support/eventually.ts";
import { freePorts } from "../support/free_ports.ts";
import { tempDirectory, type Running, skewedClock } from "../support/hearsay.ts";
import { startScores } from "../support/scores_nodes.ts";
import { LONG } from "../support/runs.ts";

const HOUR_MS = 3_600_000;

test.each([
  ["ahead", HOUR_MS],
  ["behind", -HOUR_MS],
])("the latest write wins when one node's clock is an hour %s", LONG, async (_, aheadMs) => {
  const ports = await freePorts(3);
  const directories = ports.map(() => tempDirectory());
  const start = (i: number, skewMs: number): Promise<Running> => {
    const peers = ports.filter((port) => port !== ports[i]).map((port) => `127.0.0.1:${port}`);
    const args = [
      "--bind",
      `127.0.0.1:${ports[i]}`,
      "--peers",
      peers.join(","),
      "--data-dir",
      directories[i]!,
    ];
    return startScores(args, { env: skewMs === 0 ? {} : skewedClock(skewMs) });
  };
  let score = 0;
  const writeAtEach = async (): Promise<void> => {
    for (const port of [...ports, ...ports]) {
      score += 1;
      const url = `http://127.0.0.1:${port}/update?playerId=eve&score=${score}`;
      expect((await fetch(url, { method: "POST" })).status).toBe(200);
      for (const other of ports) await eventually(async () => (await scoreAt(other)) === score);
    }
  };

  // Start the skewed node first so that the others adopt its clock.
  const skewed = await start(0, aheadMs);
  const others = [await start(1, 0), await start(2, 0)];
  await writeAtEach();

  for (const node of [skewed, ...others]) node.process.kill("SIGTERM");
  await Promise.all([skewed, ...others].map((node) => node.finished));
  await Promise.all(ports.map((_port, i) => start(i, 0)));
  for (const port of ports) expect(await scoreAt(port)).toBe(score);
  await writeAtEach();
});

async function scoreAt(port: number): Promise<number | undefined> {
  const response = await fetch(`http://127.0.0.1:${port}/players/eve`);
  return ((await response.json()) as { score?: number }).score;
}
