/** Tests `npm run test:release` in a project whose steps only print how they were called. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { cpSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { describe, expect, test } from "vitest";

import { eventually } from "../support/eventually.ts";
import { tempDirectory } from "../support/hearsay.ts";
import { isAlive } from "../support/processes.ts";
import { REQUIRES_POSIX } from "../support/requirements.ts";

const ROOT = join(import.meta.dirname, "../..");

const PRINT_CALL = `console.log("called:", ...process.argv.slice(2), process.env.HEARSAY_TEST_SEED)`;

function start(args: readonly string[], gate = "#!/bin/sh") {
  const root = tempDirectory();
  for (const path of ["tools/release_check.ts", "lib", "package.json"])
    cpSync(join(ROOT, path), join(root, path), { recursive: true });
  for (const [path, content] of Object.entries({
    ".ci/run": gate,
    "bin/npm": '#!/bin/sh\necho "npm has PID $$"; exec sleep 600',
    "test/docker/check.sh": "#!/bin/sh",
    "bin/hearsay.mjs": PRINT_CALL,
    "test/simulation/main.ts": PRINT_CALL,
    "node_modules/vitest/vitest.mjs": PRINT_CALL,
    "test/e2e/failover_test.ts": "",
    "test/mesh/churn_slow_test.ts": "",
    "test/mesh/scale_e2e_test.ts": "",
    "test/tools/docs/gallery_e2e_test.ts": "",
    "test/tools/package_e2e_test.ts": "",
  })) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), content, { mode: 0o755 });
  }
  const child = spawn(process.execPath, [join(root, "tools/release_check.ts"), ...args], {
    env: { ...process.env, PATH: `${root}/bin:${process.env["PATH"]}` },
  });
  let output = "";
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (data) => (output += data));
  const finished = once(child, "close").then(([code]) => ({ code: code as number, output }));
  return { child, finished, output: () => output };
}

const callOf = (output: string) => /^called: .* --duration .*/m.exec(output)![0];

describe("the release check", REQUIRES_POSIX, () => {
  test("runs each file with long tests once, and continues after a failed step", async () => {
    const { code, output } = await start(["--duration", "1ms"], "#!/bin/sh\nexit 1").finished;
    expect(code).toBe(1);
    expect(output.match(/\S+_test\.ts/g)).toEqual([
      "test/e2e/failover_test.ts",
      "test/mesh/churn_slow_test.ts",
      "test/tools/docs/gallery_e2e_test.ts",
      "test/tools/package_e2e_test.ts",
      "test/mesh/scale_e2e_test.ts",
    ]);
    expect(output.match(/--tags-filter long and not nightly test/g)).toHaveLength(5);
    expect(output).toMatch(/^gate +FAILED +\d.*\nprocesses +passed +\d/m);
    expect(output).toMatch(/Repeat what failed:\nnpm run test:release -- gate\n$/);
  });

  test("starts each sweep from a new seed, and prints the command that repeats it", async () => {
    const { output } = await start(["sweep:mesh"]).finished;
    const printed = /test:release -- (.*)/.exec(output)![1]!.split(" ");
    expect(callOf((await start(printed).finished).output)).toBe(callOf(output));
    expect(callOf((await start(["sweep:mesh"]).finished).output)).not.toBe(callOf(output));
  });

  test("gives each round of a sweep other seeds, until it is interrupted", async () => {
    const { child, finished, output } = start(["sweep:fuzz", "gate", "--seed=7", "--duration=9m"]);
    await eventually(() => /called: .* 7\n.*\ncalled: .* 10007\n/.test(output()));
    child.kill("SIGINT");
    expect((await finished).code).toBe(130);
    expect(output()).toMatch(/^sweep:fuzz +interrupted .*\ngate +not run$/m);
  });

  test("stops the real gate script and its command when interrupted", async () => {
    const { child, finished, output } = start(
      ["gate"],
      readFileSync(join(ROOT, ".ci/run"), "utf8"),
    );
    await eventually(() => output().includes("npm has PID"));
    child.kill("SIGINT");
    expect((await finished).code).toBe(130);
    const pids = output().match(/(?<=npm has PID )\d+/g)!;
    expect(pids).toHaveLength(1);
    await eventually(() => !isAlive(Number(pids[0])));
  });

  test.each([
    ["gates", 'unknown step "gates"'],
    ["gate --seed 1", "apply only to sweeps"],
    ["sweep --duration 5", "--duration must be a duration"],
    ["sweep --seed x", "--seed must be an integer"],
  ])("rejects `%s` before it runs anything", async (line, message) => {
    const { code, output } = await start(line.split(" ")).finished;
    expect(code).toBe(2);
    expect(output.trim().split("\n")).toEqual([expect.stringContaining(message)]);
  });
});
