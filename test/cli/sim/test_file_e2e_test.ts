/** Tests `hearsay sim FILE`, which runs the test of a Node.js program. */
import { mkdirSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test, vi } from "vitest";

import { simulate, type SimulationError } from "../../../workbench/programs/mod.ts";
import leaseTest from "../../workbench/programs/fixtures/lease_sim.ts";
import { enterTempDirectory, sim } from "./fixture.ts";

const LEASE = join(import.meta.dirname, "../../workbench/programs/fixtures/lease_sim.ts");
const ENTRY = new URL("../../../workbench/programs/mod.ts", import.meta.url).href;

function writeTest(code: string): string {
  writeFileSync(join(enterTempDirectory(), "test.mjs"), code);
  return "test.mjs";
}

test("finds the same failure as simulate(), and each replays the other's file", async () => {
  const directory = enterTempDirectory();
  const found = await sim([LEASE, "--seeds", "10", "--jobs", "1"]);
  const error = (await simulate({ seeds: 10 }, leaseTest).catch(
    (thrown: unknown) => thrown,
  )) as SimulationError;
  expect(found.code).toBe(1);
  for (const text of error.message.split("\n\n").slice(0, -1)) expect(found.stdout).toContain(text);
  expect(found.stdout).toMatch(/renewals +\d+/);
  expect(found.stdout).not.toMatch(/robot|round/);

  const replay = join(directory, /replay: hearsay sim --replay (\S+)/.exec(found.stdout)![1]!);
  await expect(simulate({ replay }, leaseTest)).rejects.toThrow("trace matches the recording");
  expect(await sim(["--replay", error.replay!])).toMatchObject({
    code: 2,
    stderr: expect.stringContaining("hearsay sim FILE --replay"),
  });
  expect(await sim(["--replay", replay, "--trace"])).toMatchObject({
    code: 2,
    stderr: expect.stringContaining("cannot use --trace with"),
  });
  const other = await sim([LEASE, "--replay", error.replay!, "--json"]);
  expect(JSON.parse(other.stdout.trim().split("\n").at(-1)!)).toMatchObject({ sameTrace: true });

  enterTempDirectory();
  expect(await sim(["--replay", replay])).toMatchObject({
    code: 1,
    stdout: expect.stringMatching(/holder +is paused[^]*trace matches[^]*the lease has expired/),
  });
});

test("prints the evidence of a pass, and exits with 3 if there is too little", async () => {
  const file = writeTest(`export default async (sim) => {
    await sim.host("app", "./app.mjs");
    const work = sim.client("shop", async () => {
      for (const path of ["/200", "/404"])
        await sim.sleep(200).then(() => fetch("http://app" + path));
    });
    if (process.env.IS_LATE) await work;
    const rule = { kind: "pause", everyMs: 100, forMs: 1, untilMs: 300 };
    await Promise.all([work, sim.injectFaults({ durationMs: 1000, plan: { rules: [rule] } })]);
  };`);
  writeFileSync(
    "app.mjs",
    `import { createServer } from "node:http";
    createServer(({ url }, response) => response.writeHead(Number(url.slice(1))).end()).listen(80);`,
  );
  const evidence = `faults      kind   seeds  fired  packets  longest outage
            pause      2      6        0            1 ms
HTTP        from  succeeded  failed  indeterminate
            shop          2       2              0
errors      cause                 count
            shop: GET status 404      2
`;
  const args = [file, "--seeds", "2", "--jobs", "2"];
  expect(await sim(args)).toMatchObject({ code: 0, stdout: expect.stringContaining(evidence) });
  vi.stubEnv("IS_LATE", "1");
  const { code, stdout } = await sim([...args, "--json"]);
  expect({ code, ...JSON.parse(stdout) }).toMatchObject({
    code: 3,
    faults: { pause: { runs: 2, fired: 6, packets: 0, outageMsMax: 1 } },
    requests: { shop: { succeeded: 2, failed: 2, indeterminate: 0 } },
    inconclusive: expect.stringContaining("no running client used the network during the faults"),
  });
});

test("gives a passing seed the same hash as simulate()", async () => {
  const file = writeTest("export default (sim) => sim.note(`${Math.random()}`);");
  const {
    runs: [run],
  } = await simulate({ seed: 3 }, (each) => each.note(`${Math.random()}`));
  const { code, stdout } = await sim([file, "--seed", "3", "--json"]);
  expect({ code, ...JSON.parse(stdout) }).toMatchObject({ code: 0, traceHash: run!.traceHash });
  expect((await sim([file, "--seed", "3", "--trace"])).stdout).toMatch(
    new RegExp(`ms +test +0\\.\\d+\n\ntrace ${run!.traceHash}`),
  );
});

test("reports state that is kept between runs as nondeterminism", async () => {
  const file = writeTest("let runs = 0; export default (sim) => sim.note(`run ${++runs}`);");
  expect(await sim([file])).toMatchObject({
    code: 1,
    stdout: expect.stringMatching(/seed 1 is nondeterministic[^]*run 1\n.*run 2/),
  });
});

test("exits with 2, names the package and saves nothing if a program is refused", async () => {
  const file = writeTest(`export default (sim) => sim.host("app", "./app.cjs");`);
  mkdirSync("node_modules/@scope/inner", { recursive: true });
  mkdirSync("node_modules/outer");
  writeFileSync("app.cjs", `require("outer");`);
  writeFileSync("node_modules/outer/index.js", `require("@scope/inner");`);
  writeFileSync("node_modules/@scope/inner/index.js", `process.dlopen({}, "addon.node");`);
  for (const flags of [["--seeds", "1000000", "--jobs", "1"], ["--trace"]]) {
    const { code, stderr } = await sim([file, ...flags]);
    expect(stderr).toMatch(/^cannot simulate seed 1 on app \(app.cjs:1\): .*addon.*\n$/);
    expect(stderr).toContain("called by the package @scope/inner, which outer uses");
    expect(code).toBe(2);
  }
  expect(readdirSync(".")).toEqual(["app.cjs", "node_modules", "test.mjs"]);
});

test("is inconclusive if no seeded fault fires", async () => {
  const file = writeTest(`export default (sim) => Promise.all([
    sim.client("a", () => {}), sim.client("b", () => {}),
    sim.injectFaults({ durationMs: 1000, kinds: ["loss"] }),
  ]);`);
  expect(await sim([file])).toMatchObject({
    code: 3,
    stdout: expect.stringContaining("no seeded fault"),
  });
});

test.each([
  ["export default { create() {} };", "default export must be the test function"],
  [
    `import { simulate } from "${ENTRY}"; simulate({}, () => {}); export default () => {};`,
    "calls simulate()",
  ],
  [`import { simulate } from "${ENTRY}"; await simulate({}, () => {});`, "calls simulate()"],
  ["export const x = 7;", "got undefined"],
  ["export default function* () {}", "GeneratorFunction"],
  ["throw new Error('no');", "import failed: Error: no (test.mjs:1)"],
])("rejects the module %j with one line", async (source, problem) => {
  const { code, stderr } = await sim([writeTest(source)]);
  expect(stderr).toMatch(/^cannot load the test test\.mjs: .*\n$/);
  expect(stderr).toContain(problem);
  expect(code).toBe(2);
});

test.each(["--robots 3", "--swarm", "--loss 0.1", "--report a.html", "--deadline 1s"])(
  "rejects %s, which has no effect on a test file",
  async (option) => {
    const [flag] = option.split(" ");
    expect(await sim([LEASE, ...option.split(" ")])).toMatchObject({
      code: 2,
      stderr: expect.stringContaining(`cannot use ${flag} with a test file`),
    });
  },
);
