/** Tests the sentence that says what a run has found. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";

import { planSimulation } from "../../lab/sweep/plan.ts";
import { simulate } from "../../lab/simulator/simulate.ts";
import { describeAnswer } from "../../results/answer.ts";
import type { RunEnding } from "../../lib/gossip/result.ts";
import type { SettingValues } from "../../robots/settings.ts";
import { hearsayInProcess } from "../cli/in_process.ts";
import { tempDirectory } from "../support/hearsay.ts";

async function sim(options: string, cwd = tempDirectory()) {
  const result = await hearsayInProcess(["sim", "--protocol", ...options.split(" ")], { cwd });
  return { ...result, answer: result.stdout.split("\n")[0]! };
}

/** Returns a directory with mine.js, whose observer returns `result`. */
function observing(result: string): string {
  const cwd = tempDirectory();
  writeFileSync(
    join(cwd, "mine.js"),
    `export default { parameters: { rounds: 3 }, start: () => ({ report: () => 1 }),
      observe: () => (reports, round) => (${result}) };`,
  );
  return cwd;
}

const CRASH = { crash: 0.4, crashAtMs: 850 };

test.for<[string, SettingValues, string | RegExp]>([
  ["push-sum", { robots: 30 }, "All 30 robots agree on 15.5 after 31 rounds"],
  ["push-sum", { robots: 30, loss: 0.2 }, "on 15.69 after 41 rounds, but the true mean is 15.5"],
  ["push-sum", CRASH, /^All 6 running robots agree .* but the true mean is 5.5$/],
  ["push-sum:rounds=5", {}, /^Timed out: 10 robots estimate [\d.]+ to [\d.]+ after 5 rounds; the/],
  ["push-sum:epsilon=0.1", {}, /^10 robots estimate [\d.]+ to [\d.]+ after/],
  ["swim", { robots: 32, crash: 0.03 }, "All 31 survivors declared r30 dead after 7.9 s"],
  ["swim", CRASH, /the 4 crashed robots dead within [\d.]+ s of each crash$/],
  ["swim:rounds=30", { crash: 0.1 }, /^Timed out: 0 of 9 survivors had declared r\d+ dead when/],
  ["swim:rounds=30", CRASH, /dead when the run ended at 3 s, 2.1 s after the last crash$/],
  ["swim", { robots: 30, killEveryMs: 1000 }, /^No robot has crashed for good after 60 s$/],
  ["swim:rounds=50", {}, /^No robot has crashed for good after 5 s$/],
  ["swim:suspicionMult=1:unconfirmedMult=1", { loss: 0.7 }, /verdicts hit \d+ healthy robots$/],
  ["cyclon:rounds=9", {}, "The overlay connects all 10 robots, with"],
  ["cyclon:rounds=9", CRASH, /all 6 running robots, but .* \d+ links to robots that are down$/],
  ["cyclon:rounds=9", { robots: 50, topology: "ring", crash: 0.4 }, /is split into \d+ parts$/],
  ["anti-entropy", {}, "All 10 robots reconstructed the secret after 2.70 rounds (260 ms); r7 won"],
  ["flood", {}, "All 10 robots reconstructed the secret after 7 ms; r1 won"],
  ["flood", { topology: "line", crash: 0.3 }, "the graph into 2 parts: 4 of 7 survivors have the"],
  ["rumor", { robots: 1000 }, "Gossip died out when 966 of 1,000 robots had the secret; r606 won"],
  ["flood", { publishEveryMs: 100 }, "10 robots received 100% of the words, with a median latency"],
])("answers for %s with %j", ([protocol, settings, expected]) => {
  const { base } = planSimulation({ protocol, ...settings }).series;
  expect(describeAnswer(simulate(base).result!, base.robots)).toMatch(expected);
});

test.for([
  ["{ answer: `r7 leads in round ${round}` }", "r7 leads in round 3"],
  ["{ answer: round < 3 && 'too early' }", "Observed for 3 rounds"],
  ["{ answer: ' \\n ' }", "Observed for 3 rounds"],
  ["{ answer: 'r7 leads', done: false }", "Inconclusive: the observer was not done after 3 rounds"],
  ["{ answer: 'r7 leads', violation: 'two leaders' }", "The run failed: two leaders"],
  ["{ answer: 'a\\n\\u001b' + 'b'.repeat(400) }", `a ${"b".repeat(297)}…`],
] as const)("starts with the answer of an observer that returns %s", async ([result, expected]) => {
  expect((await sim("mine.js", observing(result))).answer).toBe(expected);
});

const POWER_CUT = '{"rules":[{"kind":"power-cut","everyMs":500,"downMs":300000}]}';

test.for([
  ["push-sum --loss 0.3 --seeds 3..5", /^3 runs ended with error 0.0\d+, spread /],
  ["mine.js --seeds 3", /^3 runs ended with up 1 on average$/],
  ["anti-entropy --swarm --seeds 20 --words 4", /^Passed with no violation\. All survivors /],
  [
    `push-sum --faults ${POWER_CUT}`,
    /^Inconclusive: the observer was not done after 1,000 rounds$/,
  ],
] as const)("starts the summary of %s with its answer", async ([options, expected]) => {
  expect((await sim(`${options} --jobs 1`, observing("{ up: 1 }"))).answer).toMatch(expected);
});

test("rejects an answer that is not a text", async () => {
  expect(await sim("mine.js", observing("{ answer: 42 }"))).toMatchObject({
    code: 2,
    stderr: expect.stringContaining("answer must be a string, or false if there is none, got 42"),
  });
});

test("has the answer in JSON only for a single run", async () => {
  const single = JSON.parse((await sim("push-sum --json")).stdout);
  const sweep = JSON.parse((await sim("push-sum --json --seeds 2")).stdout);
  expect(single.observation.answer).toMatch(/^All 10 robots agree on 5.5 after/);
  expect(sweep.observation.answer).toBeUndefined();
});

test.for<[RunEnding["kind"], number, string]>([
  ["stopped", 0, "Stopped: r7 leads"],
  ["measured", 2, "r7 leads (2 reports missing)"],
  ["failed", 0, "The run failed: why"],
])("qualifies the answer of a run that is %s with %i reports missing", ([kind, missing, text]) => {
  const result = simulate(planSimulation({ protocol: "push-sum" }).series.base).result!;
  const curve = [{ ...result.observation!.curve.at(-1)!, missingReports: missing }];
  const ending = { kind, reason: "why" } as RunEnding;
  const observation = { answer: "r7 leads", curve };
  expect(describeAnswer({ ...result, ending, observation }, 10)).toBe(text);
});
