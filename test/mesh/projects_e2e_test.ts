/** Tests that nodes with the user's key join only those of their own project. */
import { mkdirSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";

import type { MeshOptions } from "../../mesh/mod.ts";
import { eventually } from "../support/eventually.ts";
import { hearsay, type Running, tempDirectory } from "../support/hearsay.ts";
import { runMeshProgram, startMeshProgram } from "../support/mesh_program.ts";

/** Creates a project. All have the same name, as those from one template do. */
function createProject(): string {
  const project = join(tempDirectory(), "server");
  mkdirSync(project);
  writeFileSync(join(project, "package.json"), '{ "name": "server" }');
  return project;
}

/** Starts a node that has a token if `hasToken` is set, and keeps printing its address and the token. */
async function startNode(
  where: { path: string; cwd?: string },
  options: MeshOptions,
  hasToken = false,
): Promise<Running & { address: string }> {
  const node = startMeshProgram(
    `const mesh = await Mesh.open(${JSON.stringify(options)});
    if (${hasToken}) mesh.set("token", "secret");
    setInterval(() => console.log(mesh.status().address, String(mesh.get("token"))), 20);`,
    where,
  );
  await eventually(() => node.stdout().includes("\n"));
  return { ...node, address: node.stdout().split(" ")[0]! };
}

test("a program that takes over another project's port gets none of its data, and both say why", async () => {
  const shop = createProject();
  const blog = createProject();
  // The working directory is the same, as under a service manager.
  const cwd = tempDirectory();
  const seed = await startNode({ path: join(shop, "seed.mjs"), cwd }, {});
  const peers = [seed.address];
  const owner = await startNode({ path: join(shop, "src/main.mjs") }, { peers }, true);
  await eventually(() => seed.stdout().includes("secret"));
  seed.process.kill("SIGKILL");
  await seed.finished;
  const other = await startNode({ path: join(blog, "main.mjs"), cwd }, { bind: seed.address });
  await eventually(() => [owner, other].every((node) => node.stderr().includes("names differ")));
  expect(other.stdout()).not.toContain("secret");
  expect(owner.stderr()).toContain(`belongs to the project in ${shop}`);
  expect(other.stderr()).toContain(`belongs to the project in ${blog}`);
  expect(other.stderr()).toContain("give both the same `cluster`");

  const [, cluster = ""] = /its cluster name is "(.+?)"/.exec(owner.stderr()) ?? [];
  const guest = await startNode(
    { path: join(blog, "guest.mjs") },
    { cluster, peers: [owner.address] },
  );
  await eventually(() => guest.stdout().includes("secret"));
});

test("the command belongs to the project of its working directory", async () => {
  const project = createProject();
  const { address } = await startNode({ path: join(project, "src/main.mjs") }, {}, true);
  const get = ["mesh", "get", "token", "--peers", address];
  const [beside, elsewhere] = await Promise.all([
    hearsay(get, { cwd: join(project, "src") }),
    hearsay(get, { cwd: createProject() }),
  ]);
  expect(beside).toEqual({ code: 0, stdout: "secret\n", stderr: "" });
  expect(elsewhere).toMatchObject({
    code: 1,
    stderr: expect.stringContaining("give both the same --cluster"),
  });
});

test("directories without a package.json are separate projects", async () => {
  const parent = tempDirectory();
  const { address } = await startNode({ path: join(parent, "a/main.mjs") }, {}, true);
  const other = await startNode({ path: join(parent, "b/main.mjs") }, { peers: [address] });
  await eventually(() => other.stderr().includes("names differ"));
  expect(other.stdout()).not.toContain("secret");
});

test("installed programs that start in one directory outside any package stay apart", async () => {
  const cwd = tempDirectory();
  const modules = join(tempDirectory(), "node_modules");
  const { address } = await startNode({ path: join(modules, "a/main.mjs"), cwd }, {}, true);
  const other = await startNode({ path: join(modules, "b/main.mjs"), cwd }, { peers: [address] });
  await eventually(() => other.stderr().includes("names differ"));
  expect(other.stdout()).not.toContain("secret");
});

test("nodes with the same keys join from any directory", async () => {
  const keys = ["a shared passphrase"];
  const { address } = await startNode({ path: join(createProject(), "a.mjs") }, { keys }, true);
  const peers = [address];
  const other = await startNode({ path: join(createProject(), "b.mjs") }, { keys, peers });
  await eventually(() => other.stdout().includes("secret"));
  expect(other.stderr()).toBe("");
});

test("a data directory opens after its project has been moved and renamed", async () => {
  const count = `
    const mesh = await Mesh.open({ dir: "data" });
    mesh.counter("starts").add(1);
    console.log(String(mesh.counter("starts").value));
    await mesh.close();`;
  const project = createProject();
  await runMeshProgram(count, { path: join(project, "main.mjs") });
  const moved = join(tempDirectory(), "renamed");
  renameSync(project, moved);
  writeFileSync(join(moved, "package.json"), '{ "name": "renamed" }');
  const { stdout } = await runMeshProgram(count, { path: join(moved, "main.mjs") });
  expect(stdout).toBe("2\n");
});
