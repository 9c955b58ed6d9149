/** Tests how `hearsay glomers` grades a user's solution. */
import { spawnSync } from "node:child_process";
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { officialRows } from "../../../workbench/maelstrom/challenges/rows.ts";
import { hearsay, tempDirectory } from "../../support/hearsay.ts";
import { requires } from "../../support/requirements.ts";
import { LONG } from "../../support/runs.ts";
import { hearsayInProcess } from "../in_process.ts";

/** Sends each value to every peer, after the delay in its first argument. */
const BROADCAST = `export default (node) => {
  const seen = [];
  if (node.id === "n3") console.error("the cache is cold");
  if (node.id === "n4") node.log("ERROR no cache");
  node.on("topology", () => ({ type: "topology_ok" }));
  node.on("read", () => ({ type: "read_ok", messages: seen }));
  node.on("tell", ({ body }) => void seen.push(body.message));
  node.on("broadcast", ({ body: { message } }) => {
    seen.push(message);
    node.after(Number(node.args[0] ?? 0), () => {
      for (const peer of node.peers) node.send(peer, { type: "tell", message });
    });
    return { type: "broadcast_ok" };
  });
};`;

async function grade(flags: string) {
  const cwd = tempDirectory();
  writeFileSync(join(cwd, "node.mjs"), BROADCAST);
  return {
    cwd,
    ...(await hearsay(`glomers --module node.mjs --seed 1 ${flags}`.split(" "), { cwd })),
  };
}

test("grades a module by the official targets, and names the one that it missed", async () => {
  const { code, stdout, cwd } = await grade("--only 3d,3e -- 400");
  expect(code).toBe(1);
  expect(stdout).toMatch(/^3d +messages-per-operation < 30 +1\d\.\d+ +met$/m);
  expect(stdout).toMatch(/^3d +median latency < 400 ms +4\d\d ms +missed$/m);
  expect(stdout).toMatch(/^3d +maximum latency < 600 ms +\d+ ms +met$/m);
  expect(stdout).toMatch(/^3e +broadcast, efficient II +valid/m);
  expect(stdout).toMatch(/n3 logged an error:\n +\| the cache is cold\n +n4 also logged errors/);
  expect(stdout).toContain("rerun: hearsay glomers --only 3d --seed 1 --module node.mjs -- 400\n");
  expect(existsSync(join(cwd, /report: (.*)/.exec(stdout)![1]!))).toBe(true);
});

test("prints the targets as JSON, with a test command that measures the same", async () => {
  const { stdout, cwd } = await grade("--only 3d --json --no-store -- 400");
  const [{ targets, failed }] = JSON.parse(stdout).rows;
  expect(targets[1]).toMatchObject({ name: "median latency", bound: 400, met: false });
  const same = await hearsay(failed[0].sameAs.replaceAll("'", "").split(" ").slice(1), { cwd });
  expect(same.stdout).toContain(`expected p50 < 400, got ${targets[1].actual}\n`);
  expect(same.stdout).toContain("| the cache is cold");
});

test("applies none of the bundled programs' tests, targets, arguments and exemptions", () => {
  const rows = officialRows(["*"], "mine", []);
  expect(rows.map(({ id }) => id).join(" ")).toBe(
    "1 2 3a 3b 3c 3d 3e 4 5a 5b 5c 6a 6b 6b-total 6c",
  );
  expect(rows.flatMap(({ target }) => target ?? [])).toEqual([
    "servers.msgs-per-op<30,p50<400,max<600",
    "servers.msgs-per-op<20,p50<1000,max<2000",
  ]);
  expect(JSON.stringify(rows)).not.toMatch(/--epoch|survives|hasPeerTraffic/);
});

test("prints both official commands of 6b for an executable", async () => {
  const { stdout } = await hearsayInProcess(
    "glomers --only 6b --bin ./txn --print-maelstrom -- -v".split(" "),
  );
  expect(stdout).toMatch(/^.*uncommitted --bin \.\/txn -- -v\n.*partition --bin \.\/txn -- -v\n$/);
});

// A version manager's shim is too slow to start 25 times at once, so ask for the interpreter itself.
const python = spawnSync("python3", ["-c", "import sys; print(sys.executable)"], {
  encoding: "utf8",
});

const gradePython = (...args: string[]) =>
  hearsay([
    "glomers",
    "--only",
    "3d",
    "--no-store",
    "--bin",
    python.stdout.trim(),
    "--",
    join(import.meta.dirname, "broadcast.py"),
    ...args,
  ]);

describe("a solution to 3d in Python", requires("Python 3", python.status === 0), () => {
  test("passes if it meets the official targets", LONG, async () => {
    const { code, stdout } = await gradePython();
    expect(code, stdout).toBe(0);
  });

  test("is told which figure it missed", LONG, async () => {
    const { code, stdout } = await gradePython("--grid");
    expect(stdout).toMatch(/^3d +maximum latency < 600 ms +[\d,]+ ms +missed$/m);
    expect(code).toBe(1);
  });
});
