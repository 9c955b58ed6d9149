/** Tests the key that nodes on loopback use if they are given none. */
import { chmodSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { expect, test, vi } from "vitest";

import { Mesh, type MeshOptions, UserKeyError } from "../../mesh/mod.ts";
import { simulate } from "../../workbench/programs/mod.ts";
import { eventually } from "../support/eventually.ts";
import { hearsay, tempDirectory } from "../support/hearsay.ts";
import { runMeshProgram } from "../support/mesh_program.ts";
import { REQUIRES_POSIX } from "../support/requirements.ts";
import { openScores } from "../support/scores_cluster.ts";

/** The programs of these tests are projects of their own. */
const cluster = "users";

/** Makes this process act as a new user, and returns the path of that user's key. */
function becomeNewUser(): string {
  const directory = tempDirectory();
  vi.stubEnv("XDG_CONFIG_HOME", directory);
  return join(directory, "hearsay", "mesh.key");
}

/** Returns a program that only waits to join, and that ends once Node has printed a warning. */
function joinUntilWarned(seed: Mesh, options: MeshOptions = {}): string {
  return `
    process.on("warning", () => setImmediate(process.exit));
    const mesh = await Mesh.open(${JSON.stringify({ cluster, peers: [seed.status().address], ...options })});
    await mesh.joined();
    console.log(mesh.get("session"));
    await mesh.close();`;
}

test("only the same user can join a mesh without keys, and others are told why", async () => {
  becomeNewUser();
  await using seed = await Mesh.open({ cluster });
  seed.set("session", "admin");
  expect(await runMeshProgram(joinUntilWarned(seed))).toMatchObject({ stdout: "admin\n" });
  const path = becomeNewUser();
  const [other, insecure] = await Promise.all([
    runMeshProgram(joinUntilWarned(seed)),
    runMeshProgram(joinUntilWarned(seed, { insecure: true })),
  ]);
  expect(other.stdout).toBe("");
  expect(other.stderr).toContain("give every node the same `keys`");
  expect(other.stderr).toContain(path);
  expect(insecure).toMatchObject({
    stdout: "",
    stderr: expect.stringContaining("only one side has an encryption key"),
  });
});

test("another user can join with a copy of the key file", async () => {
  const path = becomeNewUser();
  await using seed = await Mesh.open({ cluster });
  seed.set("color", "blue");
  becomeNewUser();
  const get = ["mesh", "get", "color", "--peers", seed.status().address, "--timeout", "1s"];
  expect(await hearsay([...get, "--cluster", cluster])).toMatchObject({
    code: 1,
    stderr: expect.stringContaining("--key-file"),
  });
  await using guest = await Mesh.open({
    cluster,
    peers: [seed.status().address],
    keys: [readFileSync(path, "utf8")],
  });
  await guest.joined();
  expect(guest.get("color")).toBe("blue");
});

test("a scores node refuses the node of another user", async () => {
  becomeNewUser();
  const first = await openScores();
  becomeNewUser();
  const { mesh } = await openScores({ id: "node2", peers: [first.url.slice(0, -1)] });
  await eventually(() => mesh.status().seeds[0]?.lastError?.reason === "key");
  expect(first.mesh.peers).toEqual([]);
});

test("insecure nodes of different users join, and create no key", async () => {
  const path = becomeNewUser();
  await using seed = await Mesh.open({ cluster, insecure: true });
  seed.set("session", "admin");
  expect(readdirSync(dirname(dirname(path)))).toEqual([]);
  becomeNewUser();
  const { stdout } = await runMeshProgram(joinUntilWarned(seed, { insecure: true }));
  expect(stdout).toBe("admin\n");
});

test("processes that start together agree on one private file", REQUIRES_POSIX, async () => {
  const path = becomeNewUser();
  // Each process behaves as if it had looked for the file before any other had created it.
  const program = `
    import fs from "node:fs";
    import { syncBuiltinESMExports } from "node:module";
    const { existsSync } = fs;
    fs.existsSync = (path) => !String(path).endsWith("mesh.key") && existsSync(path);
    syncBuiltinESMExports();
    await using mesh = await Mesh.open();
    console.log(Buffer.from(mesh.keyring.first.psk).toString("hex"));`;
  const results = await Promise.all([1, 2, 3].map(() => runMeshProgram(program)));
  expect(results[0]!.stdout).toHaveLength(65);
  expect(new Set(results.map(({ stdout }) => stdout)).size).toBe(1);
  expect(readdirSync(dirname(path))).toEqual(["mesh.key"]);
  expect(statSync(path).mode & 0o777).toBe(0o600);
});

test("where no key can be stored, a process's nodes join, and a refusal names the cause", async () => {
  becomeNewUser();
  await using stranger = await Mesh.open({ cluster });
  writeFileSync(dirname(becomeNewUser()), "This file is in the way of the directory.");
  await using first = await Mesh.open({ cluster });
  await using second = await Mesh.open({ cluster, peers: [first.status().address] });
  await second.joined();
  const otherProcess = runMeshProgram(joinUntilWarned(first));
  await expect(second.join([stranger.status().address])).rejects.toThrow(
    /same `keys`.*cannot use the user's key file: E/,
  );
  expect(await otherProcess).toMatchObject({ stdout: "" });
});

test.for([
  ["is empty", "", 0o600],
  ["is truncated", "0123456789abcdef", 0o600],
  ["others can read", "0123456789abcdef".repeat(4), 0o644],
] as const)("open() refuses a key file that %s", REQUIRES_POSIX, async ([, content, mode]) => {
  const path = becomeNewUser();
  mkdirSync(dirname(path));
  writeFileSync(path, content);
  chmodSync(path, mode);
  const error: unknown = await Mesh.open().catch((reason: unknown) => reason);
  expect(error).toBeInstanceOf(UserKeyError);
  expect(String(error)).toContain(path);
  expect(readFileSync(path, "utf8")).toBe(content);
});

test("stored data opens under another key", async () => {
  const dir = tempDirectory();
  for (const count of [1, 2]) {
    becomeNewUser();
    await using mesh = await Mesh.open({ dir });
    mesh.counter("starts").add(1);
    expect(mesh.counter("starts").value).toBe(count);
  }
});

/** Returns what two simulated hosts print while their program is restarted. */
async function simulateRestarts(): Promise<string[]> {
  const lines: string[] = [];
  await simulate({ seed: 1 }, async (sim) => {
    // The simulator repeats the run to check that it is deterministic.
    lines.length = 0;
    for (const name of ["a", "b"])
      await sim.host(name, new URL("exiting_program.ts", import.meta.url), {
        restartDelayMs: 1000,
        onOutput: (line) => void lines.push(`${name} ${line}`),
      });
    await new Promise((resolve) => setTimeout(resolve, 5000));
  });
  return lines;
}

test("simulated hosts keep the key and the writes at exit on their own disks", async () => {
  const path = becomeNewUser();
  const lines = await simulateRestarts();
  expect(lines.filter((line) => line.includes(" start 3 "))).toHaveLength(2);
  expect(new Set(lines.map((line) => line.split(" ").at(-1))).size).toBe(2);
  expect(readdirSync(dirname(dirname(path)))).toEqual([]);
});
