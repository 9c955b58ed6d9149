/** Tests that npm can set up a clone, but not turn its sources into a package. */
import { execFileSync } from "node:child_process";
import { cpSync, existsSync } from "node:fs";
import { join } from "node:path";
import { beforeEach, expect, it } from "vitest";

import { MANIFEST, ROOT } from "../../tools/entries.ts";
import { ConsumerProject } from "../support/consumer_project.ts";
import { byTier } from "../support/runs.ts";

const REFUSAL = { code: 1, stderr: expect.stringContaining("run 'npm run build' in a clone") };

/** A repository with the real scripts and launcher, but without dependencies to download. */
let clone: ConsumerProject;
let project: ConsumerProject;

beforeEach(async () => {
  clone = await ConsumerProject.install();
  project = await ConsumerProject.install();
  const manifest = {
    ...MANIFEST,
    dependencies: {},
    devDependencies: {},
    optionalDependencies: {},
    peerDependencies: {},
  };
  clone.write("package.json", JSON.stringify(manifest));
  clone.write("cli/main.ts", "");
  cpSync(join(ROOT, "bin"), join(clone.directory, "bin"), { recursive: true });
  const config = "-c user.name=test -c user.email=test@example.com -c commit.gpgsign=false";
  for (const command of ["init -q", "add .", "commit -qm test"])
    execFileSync("git", `${config} ${command}`.split(" "), { cwd: clone.directory });
  return () => {
    clone.remove();
    project.remove();
  };
});

for (const [commands, tier] of byTier(
  ["install"],
  ["install --global --prefix global", "exec --yes"],
))
  it.each(commands)("refuses npm %s with a git URL", tier, async (command) => {
    const flags = ["--offline", "--cache", join(project.directory, "cache")];
    const args = [...command.split(" "), ...flags, `git+file://${clone.directory}`];
    expect(await project.run("npm", ...args)).toMatchObject(REFUSAL);
  });

it("refuses npm pack in a clone", async () => {
  expect(await clone.run("npm", "pack")).toMatchObject(REFUSAL);
});

it("selects a Node.js binary during npm install in a clone", async () => {
  expect(await clone.run("npm", "install", "--offline")).toMatchObject({ code: 0 });
  expect(existsSync(join(clone.directory, "node_modules/.bin/node"))).toBe(true);
});
