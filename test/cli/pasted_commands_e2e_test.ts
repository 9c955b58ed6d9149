/** Tests that the commands which hearsay suggests work in bash, whatever their paths contain. */
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";

import { isExecutable } from "../../lib/platform/executable.ts";
import { tempDirectory } from "../support/hearsay.ts";
import { paste } from "../support/paste.ts";
import { REQUIRES_POSIX } from "../support/requirements.ts";
import { hearsayInProcess } from "./in_process.ts";

const wrapper = (name: string): string =>
  `import { ${name} } from "hearsay/protocol"; export default { ...${name} };`;

const FILES = {
  "tree.mjs": wrapper("plumtree"),
  "sum.mjs": wrapper("pushSum"),
  "stuck.mjs": "export default { promisesConvergence: true, start: () => ({ onTick() {} }) };",
  "echo.sh": "#!/bin/sh\n",
};

describe.for([`it's my "$HOME"`, "-dash", "=equal", "~"])("in the directory %s", (directory) => {
  function createProject(): string {
    const cwd = tempDirectory();
    mkdirSync(join(cwd, directory));
    for (const [name, text] of Object.entries(FILES))
      writeFileSync(join(cwd, directory, name), text);
    return cwd;
  }

  test("the suggested chmod makes the node executable", REQUIRES_POSIX, async () => {
    const cwd = createProject();
    const args = ["test", "-w", "echo", "--no-store", "--bin", `${directory}/echo.sh`];
    await paste(await suggestion(args, cwd, /chmod .*/), cwd);
    expect(isExecutable(join(cwd, directory, "echo.sh"))).toBe(true);
  });

  test("the command that adds --publish-every runs the protocol", REQUIRES_POSIX, async () => {
    const cwd = createProject();
    const args = ["sim", "--protocol", `${directory}/tree.mjs`];
    const command = await suggestion(args, cwd, /(?<=try: ).*/);
    expect(await paste(command, cwd)).toMatchObject({ code: 0 });
  });

  test("the option for more rounds selects the protocol", REQUIRES_POSIX, async () => {
    const cwd = createProject();
    const args = ["sim", "--protocol", `${directory}/sum.mjs:rounds=3`];
    const option = await suggestion(args, cwd, /(?<=as in )--protocol .*rounds=6'?/);
    expect((await paste(`hearsay sim ${option}`, cwd)).stdout).toContain("sum.mjs:rounds=6");
  });

  test("the replay command repeats the failure", REQUIRES_POSIX, async () => {
    const cwd = createProject();
    const files = ["--protocol", `${directory}/stuck.mjs`, "--save-failure", `${directory}/f.json`];
    const command = await suggestion(["sim", ...files], cwd, /(?<=replay: ).*/);
    expect(await paste(command, cwd)).toMatchObject({ code: 1 });
  });
});

test("an experiment's CSV starts hearsay as the user did", async () => {
  const cwd = tempDirectory();
  const args = ["experiment", "--robots", "4,5", "--seeds", "1", "--out", "out.csv"];
  await hearsayInProcess(args, { cwd, env: { npm_lifecycle_event: "npx" } });
  expect(readFileSync(join(cwd, "out.csv"), "utf8")).toContain("npx hearsay sim --robots 4 ");
});

test("the help says how to start hearsay, unless its examples already do", async () => {
  const { stdout } = await hearsayInProcess(["sim", "-h"], { env: { npm_lifecycle_event: "npx" } });
  expect(stdout).toContain("more examples: npx hearsay sim --help\n");
  expect(stdout).toContain("replace hearsay with: npx hearsay\n");
  expect((await hearsayInProcess(["sim", "-h"])).stdout).not.toContain("replace hearsay");
});

/** Runs a command, and returns the part of its output that matches `pattern`. */
async function suggestion(args: string[], cwd: string, pattern: RegExp): Promise<string> {
  const { stdout, stderr } = await hearsayInProcess(args, { cwd });
  expect(stdout + stderr).toMatch(pattern);
  return pattern.exec(stdout + stderr)![0];
}
