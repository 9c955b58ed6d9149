/** Tests that the playground's answer is that of the command that it shows. */
import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";

import { exampleSettings } from "../../../lab/playground/examples.ts";
import { protocolSources } from "../../../lab/playground/page.ts";
import { recordRuns } from "../../../lab/playground/record_runs.ts";
import {
  fileNameOf,
  parseFragment,
  PROTOCOLS,
  type Settings,
  toFragment,
  toggleFault,
  TOPOLOGIES,
} from "../../../lab/playground/settings.ts";
import { type Random, randomBelow, seededRandom } from "../../../lib/random.ts";
import { hearsayInProcess } from "../../cli/in_process.ts";
import { tempDirectory } from "../../support/hearsay.ts";
import { byTier, seedFor } from "../../support/runs.ts";

/** Returns what a user gets by choosing a protocol, moving controls, and pressing the fault buttons. */
function randomSettings(random: Random): Settings {
  const pick = <T>(...values: T[]): T => values[randomBelow(random, values.length)]!;
  let settings: Settings = {
    ...exampleSettings(pick("anti-entropy", "anti-entropy", ...PROTOCOLS)),
    seed: String(randomBelow(random, 1000)),
    isEditing: random() < 0.15,
    robots: pick(2, 5, 10, 20, 40),
    words: pick(1, 1, 3, 20),
    topology: pick("complete", pick(...TOPOLOGIES)),
    exchange: pick("push", "pull", "push-pull"),
    fanout: pick(1, 1, 3),
    publishEveryMs: pick(0, 0, 0, 200),
    loss: pick(0, 0, 20, 50, 90),
    duplicate: pick(0, 0, 30),
    delayMs: pick(0, 20, 100),
    crash: pick(0, 0, 5, 30),
    crashAtMs: pick(0, 700),
  };
  const presses = 1 + randomBelow(random, 5);
  for (let i = 0; i < presses; i++) {
    const kind = i === 0 ? "kill" : pick("kill", "kill", "kill", "cut");
    // With few targets, presses often revive a robot, or kill all of them.
    const robot = randomBelow(random, Math.min(settings.robots, 4));
    const atMs = pick(0, randomBelow(random, 600), randomBelow(random, 2900));
    const faults = toggleFault(settings, kind, robot, atMs);
    settings = parseFragment(toFragment({ ...settings, faults }));
  }
  return settings;
}

for (const [counts, tier] of byTier([15], [200]))
  test.each(counts)(
    "in %i random states with kills, the verdict and the trace are those of the command",
    tier,
    async (count) => {
      const cwd = tempDirectory();
      const sources = protocolSources();
      for (const [name, text] of Object.entries(sources))
        writeFileSync(join(cwd, fileNameOf(name)), text);
      const random = seededRandom(seedFor("playground"));
      for (let compared = 0; compared < count;) {
        const settings = randomSettings(random);
        if (!settings.faults.some(({ kind }) => kind === "kill")) continue;
        const link = toFragment(settings);
        const draft = settings.isEditing ? sources[settings.protocol] : undefined;
        const result = recordRuns({ settings, draft });
        if (result.kind === "problem") {
          // A kill is never the reason for a refusal.
          expect(recordRuns({ settings: { ...settings, faults: [] }, draft }), link).toEqual(
            result,
          );
          continue;
        }
        const script = `printf '%s\\n' ${result.plans[0]!.commands.simulated}`;
        const words = execFileSync("sh", ["-c", script], { encoding: "utf8" }).trim().split("\n");
        const { stdout, stderr } = await hearsayInProcess([...words.slice(2), "--json"], { cwd });
        const { verdict, outcome } = result.runs[0]!;
        expect(stdout, `${link}\n${stderr}`).not.toBe("");
        expect(JSON.parse(stdout), link).toMatchObject({
          ...verdict,
          traceHash: outcome.traceHash,
        });
        compared += 1;
      }
    },
  );
