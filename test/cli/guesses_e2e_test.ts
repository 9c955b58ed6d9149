/** Tests that the command lines which newcomers try get one error that leads to the right one. */
import { copyFileSync, existsSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";

import { tempDirectory } from "../support/hearsay.ts";
import { shellHazardsOf } from "../support/shell_hazards.ts";
import { hearsayInProcess } from "./in_process.ts";

const FILES = {
  // The names are misleading on purpose, because only the content may decide.
  "average.sim.ts": `import { pushSum } from "hearsay/protocol"; export default { ...pushSum };`,
  "protocol.mjs": "export default async (sim) => {};",
  "typo.mjs": "export default { start() {}, promisesConvergense: true };",
  "labels.mjs": `export default {
    promisesConvergence: false, parameters: { labels: "" }, start: () => ({ onMessage() {} }) };`,
};

const PARTITION = `--faults '{"rules":[{"kind":"partition","groups":[["r1","r2"]],"untilMs":2000}]}'`;
const HALVES = `--faults '{"rules":[{"kind":"halves","untilMs":2000}]}'`;

/** Returns the error of a command line, which must be its only output and effect. */
async function errorOf(line: string, cwd = createProject()): Promise<string> {
  const files = readdirSync(cwd);
  const { code, stdout, stderr } = await hearsay(line, cwd);
  expect({ code, stdout }).toEqual({ code: 2, stdout: "" });
  expect(stderr).toMatch(/^hearsay: .*\n$/);
  expect(readdirSync(cwd)).toEqual(files);
  return stderr.trimEnd();
}

function createProject(): string {
  const cwd = tempDirectory();
  for (const [name, text] of Object.entries(FILES)) writeFileSync(join(cwd, name), text);
  copyFileSync(
    join(import.meta.dirname, "../../docs/examples/forward.mjs"),
    join(cwd, "forward.mjs"),
  );
  return cwd;
}

function hearsay(line: string, cwd: string): ReturnType<typeof hearsayInProcess> {
  // Without this variable, the proposed command would depend on how the tests were started.
  const env = { npm_lifecycle_event: "" };
  return hearsayInProcess(line.replaceAll("'", "").split(" "), { cwd, env });
}

function proposalOf(error: string): string | undefined {
  return error.split("; try: hearsay ")[1];
}

test("tells the user of scores to omit --no-get-updates", async () => {
  expect(await errorOf("scores --no-get-updates")).toContain("with GET, so omit it");
});

test.each([
  ["simulate", "sim"],
  ["push-sum", "sim --protocol push-sum"],
  [
    "sim plumtree --words 2 --partition",
    `sim --protocol plumtree --words 2 --faults '{"rules":[{"kind":"halves","afterMs":5000,"untilMs":7000}]}' --publish-every 100ms`,
  ],
  ["sim --nodes=20", "sim --robots 20"],
  ["sim push-sum --rounds 50", "sim --protocol push-sum:rounds=50"],
  ["sim forward.mjs", "sim --protocol forward.mjs"],
  ["sim plumtree --words 2", "sim --protocol plumtree --words 2 --publish-every 100ms"],
  ["sim --rounds 50", "sim --timeout 5s"],
  ["sim --partition r1,r2", `sim ${PARTITION}`],
  ["sim --loss 0,0.2 --jobs 1", "experiment --loss 0,0.2 --jobs 1"],
  ["sim --out a.csv --jobs 1", "experiment --out a.csv --jobs 1"],
  ["sim push-sum --out a.csv", "sim --protocol push-sum --curve a.csv"],
])("hearsay %s proposes hearsay %s, which works", async (line, expected) => {
  const cwd = createProject();
  expect(proposalOf(await errorOf(line, cwd))).toBe(expected);
  expect(shellHazardsOf(expected)).toEqual([]);
  expect(await hearsay(expected, cwd)).toMatchObject({ code: 0 });
  expect(existsSync(join(cwd, "a.csv"))).toBe(line.includes("a.csv"));
});

test.each([
  ["run --nodes 5", "run --robots 5"],
  ["experiment --nodes 10,20", "experiment --robots 10,20"],
  ["run push-sum", "run --protocol push-sum"],
  ["sim pushsum ring", "sim --topology ring --protocol push-sum"],
  ["sim typo.mjs", "sim --protocol typo.mjs"],
  ["sim average.sim.ts --rounds 7", "sim --protocol average.sim.ts:rounds=7"],
  ["experiment forward.mjs flood", "experiment --protocol forward.mjs,flood"],
  ["sim --rounds 5 --algorithm swim:rounds=9", "sim --protocol swim:rounds=5"],
  ["sim --protocol rumor --k 3", "sim --protocol rumor:k=3"],
  ["run --topology tree --children 3", "run --topology tree:children=3"],
  ["run --rounds 20 --gossip-interval 1s", "run --timeout 20s --gossip-interval 1s"],
  [
    "experiment swim,cyclon --rounds 5,9",
    "experiment --protocol swim:rounds=5,9,cyclon:rounds=5,9",
  ],
  ["run --partition", `run ${HALVES}`],
  ["sim --partition swim", `sim --protocol swim ${HALVES}`],
  ["sim --protocol flood,rumor", "experiment --protocol flood,rumor"],
  ["sim --protocol rumor:k=1,2", "experiment --protocol rumor:k=1,2"],
  ["simulate --nodes 10,100 --report a.html", "experiment --robots 10,100"],
  ["run --loss 0,0.2 --out secret.csv", "experiment --loss 0,0.2 --real"],
  ["sim --out a.html", "sim --report a.html"],
  ["sim --csv a.csv", "experiment --out a.csv"],
  ["forward.mjs --loss 0.2", "sim --protocol forward.mjs --loss 0.2"],
  ["sim 100", "sim --robots 100"],
  ["sim --loss 0.2 100", "sim --robots 100 --loss 0.2"],
  ["sim --loss 0 0.2", "experiment --loss 0,0.2"],
  ["sim --robots 10, 20, 30 --fanout 3", "experiment --robots 10,20,30 --fanout 3"],
  [
    "run --nodes 5 --secret hunter2 --redis redis://:hunter2@a",
    "run --robots 5 --secret YOUR_SECRET --redis YOUR_REDIS_URL",
  ],
])("hearsay %s proposes hearsay %s", async (line, expected) => {
  expect(proposalOf(await errorOf(line))).toBe(expected);
});

test.each([
  ["sim --nodes n1,n2", "use --robots"],
  ["sim --out a.json", "--json"],
  ["sim protocol.mjs --out a.json", "--json"],
  ["sim missing.mjs", "no such file; to simulate a protocol, pass its name or file to --protocol"],
  ["sim --report --loss 0.2", '--report needs a value, got the flag "--loss"'],
  ["run --seeds 5", "--seeds is an option of 'sim' and 'experiment'"],
  ["sim --real", "--real is an option of 'experiment'"],
  ["sim --watch", "--watch is an option of 'run'"],
  ["experiment --report a.html", "'experiment' writes an HTML report"],
  ["playground push-sum", "in the page"],
  ["playground --protocol swim", "in the page"],
  ["sim --seed 1,2,3", "--seeds"],
  ["run --seed 1..3", "--seeds"],
  ["sim --report a.csv", "a report is HTML"],
  ["sim --protocol push-sum --report a --curve ./a", "name two files"],
  ["sim --partition --faults plan.json", "a rule in the plan of --faults"],
  ["sim --protocol plumtree --rounds 5", "--cool-down"],
  ["experiment --protocol push-sum,flood --rounds 5", ":rounds="],
  ["sim protocol.mjs --nodes 3", "a test file chooses its own hosts"],
  ["sim --robots 1,000", "write 1000 instead of 1,000"],
  // These are not guesses, so they keep the command's own error.
  ["sim --los 1", "Did you mean --loss?"],
  ["sim --loss 0,2", "Expected a number from 0 to 1"],
  ["sim --sources r1,r2 --copies 11", "--copies"],
  ["sim --protocol labels.mjs:labels=a,b --copies 11", "--copies must not exceed"],
  ["sim --protocol rumor:k=1:k=2 --k 3", "unknown option '--k'"],
  ["run protocol.mjs", "too many arguments"],
])("hearsay %s proposes no command, and says %j", async (line, text) => {
  const error = await errorOf(line);
  expect(error).toContain(text);
  expect(proposalOf(error)).toBeUndefined();
});
