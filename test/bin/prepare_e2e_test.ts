/**
 * Tests how npm's `prepare` script treats a clone and a git URL. The build is faked here, and real in
 * test/tools/package_install_e2e_test.ts.
 */
import { cpSync, existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { beforeEach, expect, it } from "vitest";

import { MANIFEST, ROOT } from "../../tools/entries.ts";
import { commitAll, ConsumerProject } from "../support/consumer_project.ts";

const ADVICE = expect.stringContaining("run 'npm run build' in a clone");

/** Packs a package whose command prints a value from its dependency. */
const BUILD = `import { execSync } from "node:child_process";
  import { cpSync, readFileSync, writeFileSync } from "node:fs";
  const { name, version, type, bin, dependencies } = JSON.parse(readFileSync("package.json", "utf8"));
  writeFileSync("stage/package.json", JSON.stringify({ name, version, type, bin, dependencies }));
  cpSync("bin", "stage/bin", { recursive: true });
  execSync("npm pack --pack-destination ..", { cwd: "stage" });`;

/** A repository with the real scripts and launcher, but without dependencies to download. */
let clone: ConsumerProject;
let project: ConsumerProject;

beforeEach(async () => {
  clone = await ConsumerProject.install();
  project = await ConsumerProject.install();
  project.write("package/package.json", '{ "name": "dependency", "version": "1.0.0" }');
  project.write("package/index.js", 'exports.text = "built";');
  await project.run("tar", "-czf", "dependency.tgz", "package");
  const manifest = {
    ...MANIFEST,
    dependencies: { dependency: `file:${project.directory}/dependency.tgz` },
    devDependencies: {},
    optionalDependencies: {},
    peerDependencies: {},
  };
  clone.write("package.json", JSON.stringify(manifest));
  cpSync(join(ROOT, "bin"), join(clone.directory, "bin"), { recursive: true });
  clone.write("bin/setup.mjs", "");
  clone.write("cli/main.ts", "");
  clone.write("tools/package.ts", BUILD);
  clone.write(
    "stage/dist/cli/main.js",
    'import { text } from "dependency"; export const main = () => console.log(text);',
  );
  commitAll(clone.directory);
  return () => {
    clone.remove();
    project.remove();
  };
});

/** Runs npm with the URL of the clone, and a cache of its own. */
function npm(command: string) {
  const flags = ["--offline", "--cache", join(project.directory, "cache")];
  return project.run("npm", ...command.split(" "), ...flags, `git+file://${clone.directory}`);
}

it("installs the built package from a git URL, and leaves the repository as it is", async () => {
  expect(await npm("install")).toMatchObject({ code: 0 });
  expect(await project.run("node_modules/.bin/hearsay")).toMatchObject({ stdout: "built\n" });
  const files = readdirSync(join(project.directory, "node_modules/hearsay"));
  expect(files).toEqual(["bin", "dist", "package.json"]);
  expect(await clone.run("git", "status", "--short")).toMatchObject({ code: 0, stdout: "" });
});

it("installs a git URL globally, with its dependencies", async () => {
  expect(await npm("install --global --prefix global")).toMatchObject({ code: 0 });
  expect(await project.run("global/bin/hearsay")).toMatchObject({ stdout: "built\n" });
});

it("says what to do if --ignore-scripts has left the sources unbuilt", async () => {
  expect(await npm("install --ignore-scripts")).toMatchObject({ code: 0 });
  expect(await project.run("node_modules/.bin/hearsay")).toMatchObject({ code: 1, stderr: ADVICE });
});

it("refuses npm pack in a clone", async () => {
  expect(await clone.run("npm", "pack")).toMatchObject({ code: 1, stderr: ADVICE });
});

it("selects a Node.js binary during npm install in a clone", async () => {
  expect(await clone.run("npm", "install", "--offline")).toMatchObject({ code: 0 });
  expect(existsSync(join(clone.directory, "node_modules/.bin/node"))).toBe(true);
});
