/** Tests that acknowledged scores survive SIGKILL. */
import { expect, test } from "vitest";

import { tempDirectory } from "../support/hearsay.ts";
import { runs } from "../support/runs.ts";
import { freePorts } from "../support/free_ports.ts";
import { startScores } from "../support/scores_nodes.ts";

const KILLS = runs(2, 100);

/** Far more than a writer can submit before the kill, so that scores only ever increase. */
const SCORES_PER_GENERATION = 1_000_000;

test(`loses no acknowledged score across ${KILLS} kills`, async () => {
  const [port] = await freePorts(1);
  const args = ["--bind", `127.0.0.1:${port}`, "--data-dir", tempDirectory()];
  const url = `http://127.0.0.1:${port}`;
  const acknowledged = new Map<string, number>();
  for (let generation = 0; generation <= KILLS; generation++) {
    const node = await startScores(args);
    const state = (await (await fetch(`${url}/state`)).json()) as Record<string, { score: number }>;
    for (const [id, score] of acknowledged) expect(state[id]!.score).toBeGreaterThanOrEqual(score);
    const writers = ["a", "b", "c"].map(async (id) => {
      for (let score = SCORES_PER_GENERATION * generation; ; score++) {
        const response = await fetch(`${url}/update?playerId=${id}&score=${score}`, {
          method: "POST",
        });
        if (response.ok) acknowledged.set(id, score);
        if (score === SCORES_PER_GENERATION * generation + 20 && id === "a")
          node.process.kill("SIGKILL");
      }
    });
    await Promise.allSettled(writers);
    await node.finished;
  }
  expect(acknowledged.get("a")).toBeGreaterThanOrEqual(SCORES_PER_GENERATION * KILLS);
});
