/** Installs common packages, and checks what the guide says about simulating them. */
import { mkdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { ROOT } from "../../../tools/entries.ts";
import { ConsumerProject } from "../../support/consumer_project.ts";
import { byTier, everyNth, LONG } from "../../support/runs.ts";
import { PACKAGE_USES, type PackageUse, PRELUDE } from "./package_uses.ts";

const INSTALL_TIMEOUT_MS = 600_000;

const TSC_FLAGS = "--noCheck --target es2023 --experimentalDecorators --emitDecoratorMetadata";

/** Runs the program on two hosts, restarts one, and expects the result that Node.js gave. */
function testSource(main: string, files: PackageUse["files"], expected: string): string {
  return `import assert from "node:assert/strict";
    export default async function (sim) {
      const results = [];
      const onOutput = (line) => line.startsWith("result ") && results.push(line);
      const options = { onOutput, files: ${JSON.stringify(files ?? {})} };
      await Promise.all(["a", "b"].map((name) => sim.host(name, "./${main}", options)));
      await sim.sleep(10_000);
      await sim.restart("a");
      await sim.sleep(10_000);
      assert.deepEqual(results, Array(3).fill(${JSON.stringify(expected)}));
    }`;
}

function nameOf({ packages: [pinned] }: PackageUse): string {
  return pinned!.replace(/(.+)@(.+)/, "`$1` $2");
}

function rowOf(each: PackageUse): string {
  return `| ${nameOf(each)} | ${each.use} | ${each.refusal?.[1] ?? "runs"} |`;
}

function hashOf(json: string): string {
  return /"traceHash":"\w+"/.exec(json)![0];
}

it("the guide lists the packages that run and the uses that are refused", () => {
  const guide = readFileSync(join(ROOT, "docs/workbench/programs.md"), "utf8");
  const [, table] = /^\| package \|.*\n.*\n((?:\|.*\n)+)/m.exec(guide)!;
  const refused = PACKAGE_USES.filter(({ refusal }) => refusal !== undefined);
  expect(table!.trimEnd()).toBe(refused.map(rowOf).join("\n"));
  const running = PACKAGE_USES.filter(({ refusal }) => refusal === undefined);
  const paragraphs = guide.split("\n\n").map((text) => text.replaceAll("\n", " "));
  expect(paragraphs).toContain(`${running.map(nameOf).join(", ")}.`);
});

describe("a simulation of", LONG, () => {
  let installed: ConsumerProject;

  beforeAll(async () => {
    const pinned = new Set(PACKAGE_USES.flatMap(({ packages }) => packages));
    installed = await ConsumerProject.install("--ignore-scripts", ...pinned);
  }, INSTALL_TIMEOUT_MS);

  afterAll(() => installed.remove());

  for (const [uses, tier] of byTier([], ...everyNth(6, PACKAGE_USES)))
    it.for(uses.map((each) => [rowOf(each), each] as const))("%s", tier, async ([, each]) => {
      const { source, typescript, files, refusal } = each;
      const project = installed.fresh();
      project.write(typescript ? "main.mts" : "main.mjs", PRELUDE + source);
      if (typescript !== undefined) {
        const tsc = join(ROOT, "node_modules/typescript/bin/tsc");
        const compiled = await project.run("node", tsc, ...TSC_FLAGS.split(" "), "main.mts");
        expect(compiled).toMatchObject({ code: 0 });
      }

      mkdirSync(join(project.directory, "real"));
      for (const [name, text] of Object.entries(files ?? {})) project.write(`real/${name}`, text);
      const enter = "data:text/javascript,process.chdir('real')";
      const real = await project.run("node", "--import", enter, "main.mjs");
      expect(real).toMatchObject({ code: 0, stdout: expect.stringMatching(/^result /m) });

      const main = typescript === "source" ? "main.mts" : "main.mjs";
      project.write("test.mjs", testSource(main, files, /^result .*/m.exec(real.stdout)![0]));
      // Each command also runs its seed twice, and compares the traces.
      const simulate = () =>
        project.run("node", join(ROOT, "bin/hearsay.mjs"), "sim", "test.mjs", "--json");
      const first = await simulate();
      if (refusal !== undefined) {
        expect(first).toMatchObject({ code: 2, stderr: expect.stringContaining(refusal[0]) });
        return;
      }
      expect(first.code, first.stdout + first.stderr).toBe(0);
      expect(hashOf((await simulate()).stdout)).toBe(hashOf(first.stdout));
    });
});
