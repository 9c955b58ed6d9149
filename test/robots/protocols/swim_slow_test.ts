/** Compares the built-in SWIM with formulas, with counts from its trace, and with real Serf agents. */
import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";

import { crashOptions, type RecordedSerf } from "../../../bench/agreement_serf.ts";
import type { GossipResult } from "../../../lib/gossip/result.ts";
import { mean } from "../../../tools/statistics.ts";
import { experiment } from "../../cli/experiment/support.ts";
import { hearsayInProcess } from "../../cli/in_process.ts";
import { runs } from "../../support/runs.ts";

interface Step {
  readonly kind: string;
  readonly atMs: number;
  readonly robot?: string;
  readonly name?: string;
  readonly data?: string;
}

interface Data {
  readonly probe?: { origin: number; target: number; sentMs: number };
  readonly updates: { id: number; status: number }[];
}

const SERF = JSON.parse(
  readFileSync(new URL("../../../docs/results/serf.json", import.meta.url), "utf8"),
) as RecordedSerf;

/** Simulates one run. Robots are numbered from 1 in its steps, as they are in SWIM's messages. */
async function trace(options: string, protocol = "swim") {
  const { stdout, stderr } = await hearsayInProcess([
    "sim",
    "--protocol",
    protocol,
    ...`${options} --seed 1 --trace --json`.split(" "),
  ]);
  const lines = stdout.trimEnd().split("\n");
  expect(stdout, stderr).not.toBe("");
  const { ending, observation } = JSON.parse(lines.pop()!) as GossipResult;
  const steps = lines
    .map((line) => JSON.parse(line) as Step)
    .map((step) => ({
      ...step,
      ...(JSON.parse(step.data ?? '{"updates":[]}') as Data),
      robot: Number(step.robot?.slice(1)),
    }));
  return { ...observation!, ending: ending.kind, steps };
}

function faults(...rules: object[]): string {
  return `--faults ${JSON.stringify({ rules })}`;
}

test("predicts the recorded times of Serf within 0.6 s, and the first suspicion matches its formula", async () => {
  const suspicionS = mean(SERF.kills.map((kill) => kill.suspicionS));
  const verdictS = mean(SERF.kills.map((kill) => kill.verdictS));
  const { summary } = await experiment(
    `--protocol swim --robots 32 --crash 0.03 --crash-at 1s..2s --seeds ${runs(60, 3000)}`,
  );
  const { suspicion_s: suspicion, verdict_s: verdict } = summary.combinations[0]!.estimates;
  expect(Math.abs(suspicion!.mean - suspicionS)).toBeLessThan(0.6);
  expect(Math.abs(verdict!.mean - verdictS)).toBeLessThan(0.6);
  // Each of 31 robots probes the victim at a uniformly random time within the next 31 periods. The
  // first of them does so after 31/32 of a period, on average, and its probe fails a period later.
  expect(Math.abs(suspicion!.mean - (31 / 32 + 1))).toBeLessThan(2 * suspicion!.margin!);
});

test.for(SERF.smallClusters)(
  "predicts the recorded verdict of $agents Serf agents with the profile $profile",
  async ({ agents, profile, kills }) => {
    const { summary } = await experiment(
      `${crashOptions(agents, profile)} --seeds ${runs(100, 1000)}`,
    );
    const { suspicion_s: suspicion, verdict_s: verdict } = summary.combinations[0]!.estimates;
    const verdictS = mean(kills.map((kill) => kill.verdictS));
    expect(Math.abs(verdict!.mean - verdictS)).toBeLessThan(
      profile === "lan" ? 0.6 : 0.1 * verdictS,
    );
    // This part depends on how soon other robots confirm the suspicion, and so on the probe order.
    const confirmationS = verdictS - mean(kills.map((kill) => kill.suspicionS));
    expect(Math.abs((verdict!.mean - suspicion!.mean) / confirmationS - 1)).toBeLessThan(0.05);
  },
);

test.for([7, 10])("probes each neighbor once per pass among %i robots", async (robots) => {
  const { steps } = await trace(`--robots ${robots}`);
  const pings = steps.filter(({ kind, name }) => kind === "sent" && name === "ping");
  for (const own of Map.groupBy(pings, ({ robot }) => robot).values()) {
    const targets = own.map(({ probe }) => probe!.target);
    const passAt = (start: number) => targets.slice(start, start + robots - 1);
    // The first pass is already under way at time zero.
    const hasPassesFrom = (start: number) =>
      [0, 1, 2, 3].every(
        (pass) => new Set(passAt(start + pass * (robots - 1))).size === robots - 1,
      );
    expect([...passAt(0).keys()].some(hasPassesFrom)).toBe(true);
  }
});

test("predicts the recorded false suspicions of Serf without TCP within 20%", async () => {
  const { summary } = await experiment(
    `--protocol swim:rounds=1200:observeEvery=100 --gossip-interval 50ms --robots ${SERF.agents} --loss ${SERF.loss} --seeds 3`,
  );
  const predicted = summary.combinations[0]!.estimates["false_suspicions"]!.mean;
  expect(Math.abs(predicted / mean(SERF.falseSuspicionsPerMinute.tcpBlocked) - 1)).toBeLessThan(
    0.2,
  );
});

test.each([0, 1, 3])(
  "misses a probe only if the ping and all %i helpers lose a message",
  async (helpers) => {
    const { summary } = await experiment(
      `--protocol swim:helpers=${helpers}:observeEvery=600 --robots 16 --loss 0.1 --seeds ${runs(4, 100)} --jobs 1`,
    );
    const { mean: rate, runs: count } = summary.combinations[0]!.estimates["missed_probes"]!;
    const expected = (1 - 0.9 ** 2) * (1 - 0.9 ** 4) ** helpers;
    expect(Math.abs(rate - expected)).toBeLessThan(3 * Math.sqrt(expected / (16 * 60 * count)));
  },
);

test.each(["20ms", "70ms", "200ms"])(
  "reports the times in the trace for several victims at an interval of %s",
  async (interval) => {
    const { steps, values, notes } = await trace(
      `--crash 0.3 --crash-at 1400ms --gossip-interval ${interval}`,
      "swim:rounds=3000",
    );
    const victims = steps.filter(({ kind }) => kind === "crash-stopped").map(({ robot }) => robot);
    const firstMentionsS = (victim: number, status: number): number[] => {
      const mentions = steps.filter(({ updates }) =>
        updates.some((each) => each.id === victim && each.status === status),
      );
      return Array.from(
        Map.groupBy(mentions, ({ robot }) => robot).values(),
        ([first]) => first!.atMs / 1000 - 1.4,
      );
    };
    const suspicionS = mean(victims.map((victim) => Math.min(...firstMentionsS(victim, 1))));
    const verdictS = mean(victims.map((victim) => Math.max(...firstMentionsS(victim, 2))));
    expect(Math.abs(values["suspicion_s"]! - suspicionS)).toBeLessThan(0.2);
    expect(Math.abs(values["verdict_s"]! - verdictS)).toBeLessThan(0.2);
    expect(values).toMatchObject({ false_suspicions: 0, false_verdicts: 0 });
    expect(notes).toEqual([]);
  },
);

test.each([1, 70])(
  "counts the missed probes in the trace if it observes every %i rounds",
  async (step) => {
    const { steps, values } = await trace("--loss 0.3", `swim:rounds=200:observeEvery=${step}`);
    const pending = new Map<number, number>();
    let missed = 0;
    let answered = 0;
    for (const { kind, robot, name, probe } of steps) {
      if (probe?.origin !== robot) continue;
      if (kind === "sent" && name === "ping") {
        if (pending.has(robot)) missed += 1;
        pending.set(robot, probe.sentMs);
      } else if (kind === "received" && pending.get(robot) === probe.sentMs) {
        answered += 1;
        pending.delete(robot);
      }
    }
    expect(missed).toBeGreaterThan(10);
    expect(values).toMatchObject({
      false_suspicions: missed,
      missed_probes: missed / (missed + answered),
    });
  },
);

test("does not count the suspicions of robots that restart as false", async () => {
  const { values, ending } = await trace(
    faults({ kind: "crash", everyMs: 4000, downMs: 2500, untilMs: 40_000 }),
  );
  expect(values["missed_probes"]).toBeGreaterThan(0);
  expect([ending, values["false_suspicions"], values["false_verdicts"]]).toEqual([
    "measured",
    0,
    0,
  ]);
});

test.each([1, 50])(
  "counts false verdicts against robots that have restarted if it observes every %i rounds",
  async (step) => {
    const cut = { kind: "power-cut", everyMs: 300, downMs: 100, untilMs: 600 };
    const { values } = await trace(
      faults(cut, { kind: "loss", rate: 0.5, afterMs: 10_000 }),
      `swim:suspicionMult=1:unconfirmedMult=1:observeEvery=${step}`,
    );
    expect(values["false_verdicts"]).toBeGreaterThan(4);
  },
);

test.each([1, 300])(
  "counts neither a crash nor a false verdict for a long outage if it observes every %i rounds",
  async (step) => {
    const outage = { kind: "crash", robots: ["r1"], everyMs: 1000, untilMs: 2000, downMs: 20_000 };
    const { steps, ending, curve } = await trace(faults(outage), `swim:observeEvery=${step}`);
    expect(steps.some(({ updates }) => updates.some(({ status }) => status === 2))).toBe(true);
    expect([ending, curve.at(-1)!.round]).toEqual(["measured", 600]);
    expect(curve.filter(({ values }) => "detected" in values || values["false_verdicts"])).toEqual(
      [],
    );
  },
);

test("does not count a restarting robot among the crashed ones", async () => {
  const { answer } = await trace("--robots 30 --crash 0.1 --kill-every 200ms", "swim:rounds=100");
  expect(answer).toMatch(/ of 26 running robots had declared the 3 crashed robots dead/);
});

test("declares living robots dead across a partition, and probes them again after it heals", async () => {
  const rule = { kind: "partition", groups: [["r1", "r2", "r3", "r4", "r5"]], untilMs: 40_000 };
  const { values, steps } = await trace(faults(rule), "swim:rounds=900");
  expect(values["false_verdicts"]).toBe(10);
  const late = steps.flatMap(({ atMs, probe }) => (atMs > 70_000 && probe ? [probe] : []));
  const across = late.filter(({ origin, target }) => origin > 5 !== target > 5);
  expect(new Set(across.map(({ target }) => target)).size).toBe(10);
});

test.each([
  ["--robots 1", "measured", /--crash/],
  ["--kill-every 1s", "measured", /no robot has crashed for good/],
  ["--robots 2 --crash 0.5", "measured", /^$/],
  ["--topology ring --crash 0.1", "measured", /^$/],
  [
    `--topology ring ${faults({ kind: "crash-stop", robots: ["r1", "r2", "r3"] })}`,
    "timed-out",
    /sparse/,
  ],
  ["--crash 0.1 --gossip-interval 2s", "measured", /--gossip-interval of at most 200ms/],
])("accuses no living robot with %s, and ends as %s", async (options, kind, note) => {
  const { ending, notes, advice, values } = await trace(options);
  expect([ending, values["false_suspicions"]]).toEqual([kind, 0]);
  expect(notes.join() + (advice ?? "")).toMatch(note);
  expect(notes.join()).not.toContain("--");
});

test("gives the same curve as a user's file", async () => {
  const path = fileURLToPath(new URL("../../../robots/protocols/swim.ts", import.meta.url));
  expect((await trace("--crash 0.1", path)).curve).toEqual((await trace("--crash 0.1")).curve);
});

test.each(["helpers=-1", "fanout=1.5", "probeMs=0", "timeoutMs=1000"])(
  "refuses %s",
  async (text) => {
    expect(await hearsayInProcess(["sim", "--protocol", `swim:${text}`])).toMatchObject({
      code: 2,
      stderr: expect.stringContaining(`${text.split("=")[0]} must be`),
    });
  },
);

test("times out if the run ends before a verdict is possible, unless robots restart", async () => {
  const crashed = await trace("--robots 8 --crash 0.2 --crash-at 1s", "swim:rounds=20");
  expect(crashed.ending).toBe("timed-out");
  const churn = faults({ kind: "crash", everyMs: 200, downMs: 700 });
  const { ending, values } = await trace(`--robots 8 ${churn}`, "swim:rounds=30");
  expect(ending).toBe("measured");
  expect(values).not.toHaveProperty("detected");
});
