/**
 * Installs hearsay in each documented way, on a machine that has Node.js 20 and no Redis. Each test
 * builds the package and downloads Node.js and Redis, which takes minutes.
 */
import { execFileSync } from "node:child_process";
import { cpSync, existsSync, globSync, mkdirSync, readdirSync, symlinkSync } from "node:fs";
import { delimiter, join } from "node:path";
import { beforeAll, describe, expect, it, onTestFinished } from "vitest";

import { ROOT } from "../../tools/entries.ts";
import { commitAll, ConsumerProject, pack, useNode } from "../support/consumer_project.ts";
import { REQUIRES_POSIX } from "../support/requirements.ts";
import { LONG } from "../support/runs.ts";

describe("on Node 20 without Redis", { ...LONG, ...REQUIRES_POSIX }, () => {
  const oldNode = useNode("20");
  let machine: ConsumerProject;
  let url: string;
  let tarball: string;

  beforeAll(async () => {
    machine = await ConsumerProject.install();
    const clone = join(machine.directory, "clone");
    // npm installs a commit, so the working tree gets a repository of its own.
    const list = "ls-files -z --cached --others --exclude-standard".split(" ");
    for (const path of execFileSync("git", list, { cwd: ROOT, encoding: "utf8" }).split("\0"))
      if (path && existsSync(join(ROOT, path))) cpSync(join(ROOT, path), join(clone, path));
    commitAll(clone);
    url = `git+file://${clone}`;
    [tarball] = await pack(machine.directory);
    linkPrograms(join(machine.directory, "bin"), [
      oldNode(),
      ...process.env["PATH"]!.split(delimiter),
    ]);
    return () => machine.remove();
  });

  it.for([
    ["npm install URL", "npx hearsay"],
    ["npm install --global --prefix global URL", "global/bin/hearsay"],
    ["true", "npx --yes --allow-git=root URL"],
    ["npm install TARBALL", "npx hearsay"],
  ] as const)("after '%s', '%s' runs the robots and the lab", async ([install, command]) => {
    const project = await ConsumerProject.install();
    onTestFinished(() => project.remove());
    const cache = join(project.directory, "cache");
    const shell = async (line: string): Promise<string> => {
      const env = [`PATH=${machine.directory}/bin`, `XDG_CACHE_HOME=${cache}`];
      // In an SSH session, `hearsay playground` opens no browser on the developer's desktop.
      env.push("HEARSAY_REDIS_PRIVATE=1", "SSH_CONNECTION=test", "DISPLAY=");
      const text = line.replace("URL", url).replace("TARBALL", tarball);
      const { code, stdout, stderr } = await project.run("env", ...env, "sh", "-c", text);
      expect(code, `${text}\n${stdout}${stderr}`).toBe(0);
      return stdout + stderr;
    };

    expect(await shell("node --version")).toMatch(/^v20\./);
    await shell(install);
    const output = await shell(`${command} run --robots 3`);
    expect(output).toContain(`${cache}/hearsay/node; HEARSAY_DOWNLOAD_NODE=0`);
    expect(output).toContain("HEARSAY_DOWNLOAD_REDIS=0");
    expect(globSync("runs/*/secret.txt", { cwd: project.directory })).toHaveLength(1);
    expect(await shell(`${command} sim`)).toMatch(/^violations +none$/m);
    await shell(`${command} experiment --loss 0,0.2 --seeds 2 --out loss.csv`);
    expect(globSync("loss.{csv,html}", { cwd: project.directory })).toHaveLength(2);
    const page = /\S+playground\.html/.exec(await shell(`${command} playground`))![0];
    expect(existsSync(page)).toBe(true);
    if (command.includes("URL"))
      expect(await shell(`${command} sim --report run.html && cat run.html`)).toContain(
        `npx --allow-git=root ${url}`,
      );
    if (command !== "npx hearsay") return;

    await shell("npm ls --all");
    project.write(
      "program.ts",
      `import { Mesh } from "hearsay";
       import { checkProtocol } from "hearsay/lab";
       // @ts-expect-error Without types, this would be allowed.
       const wrong: number = checkProtocol;
       console.log(typeof Mesh.open, typeof wrong);`,
    );
    expect(await project.run("node", "program.ts")).toMatchObject({
      stdout: "function function\n",
    });
    const types = ["--typeRoots", join(ROOT, "node_modules/@types"), "--types", "node"];
    const flags = ["--strict", "--noEmit", "--module", "nodenext", ...types, "program.ts"];
    const compiler = join(ROOT, "node_modules/typescript/bin/tsc");
    expect(await project.run("node", compiler, ...flags)).toMatchObject({ code: 0, stdout: "" });
  });
});

/** Fills `bin` with links to the first program of each name, except for Redis and this clone's tools. */
function linkPrograms(bin: string, [first, ...others]: string[]): void {
  mkdirSync(bin);
  const directories = others.filter((path) => existsSync(path) && !path.includes("node_modules"));
  const linked = new Set(["redis-server", "valkey-server"]);
  for (const directory of [first!, ...directories]) {
    for (const name of readdirSync(directory).filter((each) => !linked.has(each))) {
      symlinkSync(join(directory, name), join(bin, name));
      linked.add(name);
    }
  }
}
