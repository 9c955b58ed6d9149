/** Tests that a node with `dir` keeps its writes when its process exits without closing it. */
import { join } from "node:path";
import { expect, test } from "vitest";

import { Mesh } from "../../mesh/mod.ts";
import { tempDirectory } from "../support/hearsay.ts";
import { runMeshProgram } from "../support/mesh_program.ts";
import { REQUIRES_POSIX } from "../support/requirements.ts";

function open(dir: string): string {
  return `const dir = ${JSON.stringify(dir)}; const mesh = await Mesh.open({ dir });`;
}

const WRITES = `
  mesh.set("color", "blue");
  mesh.delete("old");
  mesh.map("map").set("key", 1, { ttlMs: 600_000 });
  mesh.map("max", { merge: "max" }).add("key", 2);
  mesh.counter("counter").add(3);
  mesh.valueSet("set").add(4);
  mesh.log("log").append(5);`;

test.each([
  ["process.exit()", `${WRITES} process.exit(7);`, 7],
  ["process.exit() in a later turn", `${WRITES} setTimeout(() => process.exit(), 20);`, 0],
  ["an uncaught exception", `setImmediate(() => { ${WRITES} throw new Error("bug"); });`, 1],
  ["an unhandled rejection", `${WRITES} Promise.reject(new Error("bug"));`, 1],
  ["an exit during close()", `${WRITES} mesh.close(); process.exit();`, 0],
  ["an exit whose listener makes them", `process.on("exit", () => { ${WRITES} }).exit();`, 0],
])("writes of every kind survive %s", async (_, ending, code) => {
  const dir = tempDirectory();
  const program = `${open(dir)} mesh.set("old", true); await mesh.flush(); ${ending}`;
  expect(await runMeshProgram(program)).toMatchObject({ code });
  await using mesh = await Mesh.open({ dir });
  expect([...mesh.entries()]).toEqual([["color", "blue"]]);
  expect([
    mesh.map("map").get("key"),
    mesh.map("max", { merge: "max" }).get("key"),
    mesh.counter("counter").value,
    ...mesh.valueSet("set").values(),
    ...Array.from(mesh.log("log").entries(), ({ value }) => value),
  ]).toEqual([1, 2, 3, 4, 5]);
});

test("many nodes that exit amid appends and snapshots keep every write, without a warning", async () => {
  const dir = tempDirectory();
  const { stdout, stderr } = await runMeshProgram(`
    process.on("exit", () => process.exit());
    const dirs = Array.from({ length: 12 }, (_, i) => ${JSON.stringify(dir)} + "/" + i);
    const meshes = await Promise.all(dirs.map((dir) => Mesh.open({ dir })));
    for (let round = 1; round <= 300; round++) {
      await new Promise(setImmediate);
      for (const [i, mesh] of meshes.entries()) {
        mesh.set("filler", new Uint8Array(3000 * i));
        mesh.counter("rounds").add(1);
        mesh.flush();
      }
    }
    process.exit();`);
  expect(stdout + stderr).toBe("");
  for (let i = 0; i < 12; i++) {
    await using mesh = await Mesh.open({ dir: join(dir, String(i)) });
    expect(mesh.counter("rounds").value).toBe(300);
  }
});

test("workers that share a directory keep their writes", async () => {
  const dir = tempDirectory();
  await runMeshProgram(`
    import cluster from "node:cluster";
    if (cluster.isPrimary) for (const KEY of ["a", "b"]) cluster.fork({ KEY });
    else {
      const mesh = await Mesh.open({ dir: ${JSON.stringify(dir)}, peers: ["workers"] });
      mesh.set(process.env.KEY, true);
      process.exit();
    }`);
  await using mesh = await Mesh.open({ dir, peers: ["workers"] });
  await mesh.joined();
  expect(Array.from(mesh.entries(), ([key]) => key)).toEqual(["a", "b"]);
});

test("a disk that fails at exit causes one line and keeps older data", REQUIRES_POSIX, async () => {
  const dir = tempDirectory();
  const { stderr } = await runMeshProgram(
    `${open(dir)} mesh.set("old", true); await mesh.flush();
    mesh.set("new", new Uint8Array(100_000));
    process.on("exit", () => mesh.set("last", true)).exit();`,
    {
      env: { NODE_DISABLE_COMPILE_CACHE: "1" },
      launcher: ["sh", "-c", 'ulimit -f 16; exec "$@"', "sh"],
    },
  );
  expect(stderr).toMatch(/^hearsay: cannot persist the latest writes in .*: EFBIG.*\n$/);
  await using mesh = await Mesh.open({ dir });
  expect([...mesh.entries()]).toEqual([["old", true]]);
});

test("close() removes the exit listener", async () => {
  const { stdout } = await runMeshProgram(`
    const before = process.listenerCount("exit");
    ${open(tempDirectory())}
    const during = process.listenerCount("exit");
    await mesh.close();
    console.log("%s %s", during - before, process.listenerCount("exit") - before);`);
  expect(stdout).toBe("1 0\n");
});
