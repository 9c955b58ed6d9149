/** Tests simulated experiments: their options, rows, statistics and files. */
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";

import type { GossipMeasurements } from "../../../lib/gossip/measurements.ts";
import { startHearsay, tempDirectory } from "../../support/hearsay.ts";
import { waitFor } from "../../support/mesh_command.ts";
import { hearsayInProcess } from "../in_process.ts";
import { argumentsFor, experiment, meanRounds, PUSH_PROTOCOL, readCsv } from "./support.ts";

const FILES = {
  "push.ts": PUSH_PROTOCOL,
  "wide.ts": PUSH_PROTOCOL.replace("fanout: 1", "fanout: 4"),
  // Parameters are part of a scenario, so only different code shows which file ran.
  "twice.ts": PUSH_PROTOCOL.replace("(fanout)", "(2 * fanout)"),
  "three.txt": "1 2\n2 3\n",
  "a,b.txt": "1 2\n2 3\n3 4\n",
  "two.txt": "1 2\n",
};

const PLAN = '{"rules":[{"kind":"loss","rate":0.5}]}';

function withFiles(): string {
  const cwd = tempDirectory();
  for (const [name, text] of Object.entries(FILES)) writeFileSync(join(cwd, name), text);
  return cwd;
}

async function measure(options: string): Promise<unknown[]> {
  const { rows } = await experiment(`${options} --seeds 1 --jobs 1`, withFiles());
  return rows.map((row) => [row["rounds"], row["traffic"]]);
}

describe("options", () => {
  test.each([
    ["--robots 4", {}],
    ["--loss 0,0.3 --robots 4 --robots 6", { loss: [0, 0.3], robots: [4, 6] }],
    ["--delay 5ms,1s --kill-every none,1s", { delay: [5, 1000], "kill-every": ["none", "1s"] }],
    ["--protocol rumor:k=1,2:fanout=3,4", { k: [1, 2], fanout: [3, 4] }],
    ["--protocol rumor:k=1,rumor:k=2", { k: [1, 2] }],
    [
      "--protocol rumor:k=1,2,push.ts:fanout=2,flood",
      { protocol: ["rumor:k=1", "rumor:k=2", "push.ts:fanout=2", "flood"] },
    ],
    ["--topology small-world:degree=4:rewire=0,0.5", { rewire: [0, 0.5] }],
    ["--topology a,b.txt", {}],
    ["--crash 0,0.3 --crash-at 0,1s", { crash: [0, 0.3], "crash-at": [0, 1000] }],
    ["--crash 0,0.3 --crash-at 1s --fault-duration 2s", { crash: [0, 0.3] }],
    ["--sources 1,3", { sources: [1, 3] }],
    ["--sources r1,r2+r5-r7", { sources: ["r1", "r2+r5-r7"] }],
    [`--faults ${PLAN},none`, { faults: [PLAN, "none"] }],
  ])("%s gives the factors %j", async (options, expected) => {
    const { summary, rows } = await experiment(`${options} --seeds 1`, withFiles());
    expect(summary.factors.map(({ name, levels, numbers }) => [name, numbers ?? levels])).toEqual(
      Object.entries(expected),
    );
    const count = summary.factors.reduce((product, { levels }) => product * levels.length, 1);
    expect(new Set(rows.map((row) => row["command"])).size).toBe(count);
  });

  test.each([
    ["--robots 10,3 --copies 4", "with robots 3: --copies must not exceed the number of robots"],
    ["--protocol rumor:k=1,0", "with k 0: cannot use the protocol rumor:k=0"],
    ["--protocol rumor:k=1,missing.ts", "no such file"],
    ["--protocol rumor:k=1,fanout=2", "separate parameters with colons"],
    ["--protocol anti-entropy,flood --fanout 1,2", "unknown parameter fanout"],
    ["--topology two.txt,three.txt,ring", "different sizes"],
    ["--robots 1,000", "write 1000"],
    ["--loss 0,2", "Expected a number from 0 to 1"],
    ["--loss 0.1,0.10", "lists 0.1 twice"],
    ["--topology ring,", "empty value"],
    ["--exchange push,shove", "Allowed choices"],
    ["--coverage 0.95", "Expected one of"],
    ["--coverage 0.9 --wait-for-all", "cannot use --wait-for-all"],
    ["--coverage 0.9 --measure reached_all", "cannot use --measure reached_all"],
    ["--crash 0.5,1", "with crash 1: "],
    ["--seeds 1000000", "at most 200,000 runs"],
    ["--hosted 0", "without --real"],
    ["--real --synchronous", "only the simulator"],
    ["--real --hosted 0", "without --run"],
    ["--real --real-seeds 11", "must not exceed --seeds"],
    ["--real --gossip-interval 100ms,5ms", "with gossip-interval 5ms: cannot schedule"],
  ])("refuses %s before anything runs", async (options, message) => {
    const cwd = withFiles();
    const { code, stderr } = await hearsayInProcess(argumentsFor(options), { cwd });
    expect(stderr.trimEnd().split("\n")).toEqual([expect.stringContaining(message)]);
    expect(code).toBe(2);
    expect(readdirSync(cwd).sort()).toEqual(Object.keys(FILES).sort());
  });

  test("gives a generated graph the size of the edge list that it is compared with", async () => {
    const { rows } = await experiment("--topology complete,three.txt --seeds 1", withFiles());
    expect(rows.map((row) => row["robots"])).toEqual(["3", "3"]);
  });

  test.each(["", " --fault-duration 1s"])(
    "gives a baseline without faults enough time%s",
    async (more) => {
      const cwd = tempDirectory();
      writeFileSync(
        join(cwd, "slow.ts"),
        PUSH_PROTOCOL.replace("onTick() {", "$& if (robot.random() > 0.02) return;"),
      );
      const { rows } = await experiment(`--protocol slow.ts --loss 0,0.1 --seeds 1${more}`, cwd);
      expect(Number(rows[0]!["rounds"])).toBeGreaterThan(100);
    },
  );

  test("does not replace an input, even with --again", async () => {
    const cwd = tempDirectory();
    writeFileSync(join(cwd, "out.csv"), "1,2\n");
    await expect(experiment("--topology ./out.csv --again", cwd)).rejects.toThrow(
      "is the input ./out.csv",
    );
  });

  test("writes the text of a secret nowhere", async () => {
    const cwd = tempDirectory();
    const { stdout, rows } = await experiment("--secret hunter2,hunter3 --seeds 1", cwd);
    const files = readdirSync(cwd).map((name) => readFileSync(join(cwd, name), "utf8"));
    expect([stdout, ...files].filter((text) => text.includes("hunter"))).toEqual([]);
    expect(rows).toHaveLength(1);
  });
});

describe("rows", () => {
  test.each([
    ["anti-entropy:exchange=pull,rumor", "--exchange pull", "--protocol rumor"],
    ["push.ts,twice.ts", "--protocol push.ts", "--protocol twice.ts"],
  ])("of --protocol %s equal those of separate experiments", async (list, first, second) => {
    const separate = [...(await measure(first)), ...(await measure(second))];
    expect(separate[0]).not.toEqual(separate[1]);
    expect(await measure(`--protocol ${list}`)).toEqual(separate);
  });

  test("are the same with any number of jobs", async () => {
    const options = "--robots 60,5 --protocol anti-entropy,push.ts,wide.ts --loss 0,0.3 --seeds 4";
    const { csv, rows } = await experiment(`${options} --jobs 1`, withFiles());
    expect(rows).toHaveLength(48);
    expect((await experiment(`${options} --jobs 3`, withFiles())).csv).toBe(csv);
  });

  test.each([
    ["--protocol push.ts,wide.ts,rumor:k=9 --topology random-regular --loss 0.2", "all"],
    ["--robots 30,1000 --words 4 --kill-every 300ms --coverage 0.9", "p90"],
  ] as const)("of %s are repeated by their commands", async (options, moment) => {
    const cwd = withFiles();
    for (const row of (await experiment(`${options} --seeds 7..7`, cwd)).rows) {
      const args = [...row["command"]!.split(" ").slice(1), "--json"];
      const { stdout } = await hearsayInProcess(args, { cwd });
      const { measurements } = JSON.parse(stdout) as { measurements: GossipMeasurements };
      const reading = measurements[moment]!;
      const costs = row["protocol"]!.startsWith("rumor") ? measurements.end : reading;
      expect(row).toMatchObject({
        rounds: String(reading.rounds),
        time_ms: String(reading.timeMs),
        messages_per_robot: String(costs.messagesPerRobot),
        bytes_per_robot: String(costs.bytesPerRobot),
      });
    }
  });

  test("mark a failed run, and the experiment goes on", async () => {
    const cwd = withFiles();
    const options = "--protocol push.ts:fails=true,false --seeds 1 --jobs 1";
    const { code, rows, stderr } = await experiment(options, cwd);
    const reason = 'a "planned", simple failure (push.ts:6)';
    expect(rows).toMatchObject([
      { status: "failed", rounds: "", note: expect.stringContaining(reason) },
      { status: "converged", note: "" },
    ]);
    expect(stderr).toContain(reason);
    expect(code).toBe(1);
    expect((await experiment(options, cwd)).stderr).toContain("reusing 1 finished run ");
  });

  test("point to --coverage if churn keeps the robots from converging", async () => {
    const { stderr } = await experiment("--robots 50 --kill-every 10ms --timeout 10s --seeds 1");
    expect(stderr).toMatch(/did not converge within 10 s[^]*lower --coverage/);
  });

  test("say that a run timed out, or that a fault never fired", async () => {
    const { rows } = await experiment("--loss 1,0 --kill-every none,50s --timeout 2s --seeds 1");
    expect(rows[0]).toMatchObject({ status: "timed-out", kill_every_ms: "Inf", residue: "0.9" });
    expect(rows[3]).toMatchObject({
      status: "converged",
      note: expect.stringContaining("never fired"),
    });
  });
});

describe("summary", () => {
  // The critical values are from a published table of Student's t distribution.
  test.each([
    [2, 12.7062],
    [3, 4.3027],
    [20, 2.093],
    [121, 1.9799],
  ])("has the mean and interval of %i rows", async (seeds, t) => {
    const { rows, summary } = await experiment(`--loss 0.3 --seeds ${seeds}`);
    const values = rows.map((row) => Number(row["rounds"]));
    const mean = values.reduce((a, b) => a + b) / seeds;
    const variance = (values.reduce((a, b) => a + b * b, 0) - seeds * mean ** 2) / (seeds - 1);
    const estimate = summary.combinations[0]!.estimates.rounds!;
    expect(estimate.mean).toBeCloseTo(mean, 9);
    expect(estimate.margin! / Math.sqrt(variance / seeds)).toBeCloseTo(t, 4);
  });

  test("warns in a study of the residue if only some runs died out", async () => {
    const options = "--protocol rumor:k=1,30 --robots 100 --words 1 --copies 1 --measure residue";
    const { stderr } = await experiment(`${options} --seeds 2`, tempDirectory());
    expect(stderr).toContain("2 of 4 runs did not converge");
  });

  test("counts the runs that died out, and includes them in the coverage", async () => {
    const cwd = tempDirectory();
    const options = "--protocol rumor:k=1,3 --robots 100 --words 1 --copies 1 --seeds 20";
    const { rows, summary, stderr } = await experiment(options, cwd);
    const converged = rows.filter((row) => row["rounds"] !== "").length;
    expect(stderr).toContain(`${40 - converged} of 40 runs did not converge`);
    for (const { coverage, estimates } of summary.combinations)
      expect(coverage!.at(-1)![1]).toBeCloseTo(1 - estimates.residue!.mean, 9);

    const { stdout } = await hearsayInProcess(argumentsFor(options).slice(0, -1), { cwd });
    expect(stdout).toMatch(/^1 +0\/20 +- /m);
    expect(stdout).toMatch(new RegExp(`^3 +${converged}/20 +\\S+ ± \\S+ \\(${converged}\\)`, "m"));
    expect(stdout).toMatch(/checked\s+no\s+invariants/);
    expect(stdout).not.toMatch(/.{81}/);
  });
});

describe("files", () => {
  test.each(["SIGINT", "SIGKILL"] as const)(
    "resume after %s with the same result",
    async (signal) => {
      const cwd = tempDirectory();
      const journal = join(cwd, "out.jsonl");
      const options = "--robots 5,100 --jobs 1";
      const running = startHearsay(argumentsFor(`${options} --seeds 50000`), { cwd });
      await waitFor(async () =>
        expect(readFileSync(journal, "utf8").split("\n").length).toBeGreaterThan(5),
      );
      running.process.kill(signal);
      const { code, stderr } = await running.finished;
      const text = readFileSync(journal, "utf8");
      const finished = text.split("\n").length - 2;
      if (signal === "SIGINT") {
        expect(readCsv(cwd).rows).toHaveLength(finished);
        expect([code, stderr]).toEqual([130, expect.stringContaining("interrupted after")]);
      } else writeFileSync(journal, `${text}{"id":"cut sho`);

      const rest = `${options} --seeds ${finished}`;
      const resumed = await experiment(rest, cwd);
      expect(resumed.stderr.replaceAll(",", "")).toContain(`reusing ${finished} finished runs`);
      const repeated = await experiment(`${rest} --again`, cwd);
      expect(repeated.stderr).not.toContain("reusing");
      expect(repeated.csv).toBe(resumed.csv);
    },
  );

  test("reuse no run of a protocol that has changed", async () => {
    const cwd = withFiles();
    const before = await experiment("--protocol push.ts,anti-entropy --seeds 3", cwd);
    writeFileSync(join(cwd, "push.ts"), FILES["wide.ts"]);
    const after = await experiment("--protocol push.ts,anti-entropy --seeds 3", cwd);
    expect(after.stderr).toContain("reusing 3 finished runs");
    expect(meanRounds(after)[0]).toBeLessThan(meanRounds(before)[0]!);
  });

  test("reuse no run of a protocol whose import has changed", async () => {
    const cwd = withFiles();
    writeFileSync(join(cwd, "main.ts"), 'export { default } from "./push.ts";');
    await experiment("--protocol main.ts,anti-entropy --seeds 3 --jobs 1", cwd);
    writeFileSync(join(cwd, "push.ts"), FILES["twice.ts"]);
    const { stderr } = await experiment("--protocol main.ts,anti-entropy --seeds 3 --jobs 1", cwd);
    expect(stderr).toContain("reusing 3 finished runs");
  });

  test.each(["out.csv", "out.html", "out.jsonl"])(
    "do not replace an unrelated %s",
    async (name) => {
      const cwd = tempDirectory();
      writeFileSync(join(cwd, name), "mine");
      await expect(experiment("--seeds 1", cwd)).rejects.toThrow(`${name}: it exists`);
      expect(readFileSync(join(cwd, name), "utf8")).toBe("mine");
    },
  );
});
