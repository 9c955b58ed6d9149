/** Tests the example programs in docs/mesh/examples.md and docs/mesh/deployment.md. */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";

import { Mesh } from "../../mesh/mod.ts";
import { freePorts } from "../support/free_ports.ts";
import { tempDirectory } from "../support/hearsay.ts";
import { waitFor } from "../support/mesh_command.ts";
import { blocksOf } from "../support/markdown.ts";

const ROOT = join(import.meta.dirname, "../..");
const PAGES = ["docs/mesh/examples.md", "docs/mesh/deployment.md"];

/** An example program extracted into a temporary directory. */
class ExampleProgram {
  readonly #directory: string;
  readonly #name: string;

  /** @param ports Maps the port numbers in the documentation to the ones used by the test. */
  constructor(name: string, ports: Readonly<Record<string, string>> = {}) {
    const text = PAGES.map((page) => readFileSync(join(ROOT, page), "utf8")).join("\n");
    let code = blocksOf(text, ["js"]).find((block) => block.startsWith(`// ${name}\n`))!;
    code = code.replace(/\b\d{4}\b/g, (port) => ports[port] ?? port);
    // Place the program inside this package, so that importing "hearsay" resolves.
    mkdirSync(join(ROOT, ".cache"), { recursive: true });
    const directory = mkdtempSync(join(ROOT, ".cache/mesh-page-"));
    onTestFinished(() => rmSync(directory, { recursive: true }));
    writeFileSync(join(directory, name), code);
    this.#directory = directory;
    this.#name = name;
  }

  start(
    args: readonly (string | number)[],
    env: Readonly<Record<string, string>> = {},
  ): ChildProcess {
    const options = {
      cwd: this.#directory,
      env: { ...process.env, ...env },
      stdio: "inherit",
    } as const;
    const child = spawn(process.execPath, [this.#name, ...args.map(String)], options);
    onTestFinished(() => void child.kill("SIGKILL"));
    return child;
  }

  /** Returns the entries that the program has persisted in its data directory `name`. */
  async persistedEntries(name: string): Promise<unknown> {
    const dir = tempDirectory();
    cpSync(join(this.#directory, name), dir, { recursive: true });
    const mesh = await Mesh.open({ id: "bridge", dir });
    const entries = Object.fromEntries(mesh.entries({ prefix: "public/" }));
    await mesh.close();
    return entries;
  }
}

function portOf(mesh: Mesh): string {
  return mesh.status().address.split(":")[1]!;
}

/** A client that connects to a presence server and tracks the latest list of online users. */
class User {
  readonly #leaving = new AbortController();
  #received = "";

  async join(port: number, name: string): Promise<void> {
    const { signal } = this.#leaving;
    const url = `http://localhost:${port}/join/${name}`;
    const { body } = await waitFor(() => fetch(url, { signal }));
    void body!
      .pipeTo(
        new WritableStream({
          write: (part: Uint8Array) => void (this.#received += Buffer.from(part).toString()),
        }),
      )
      .catch(() => {});
  }

  leave(): void {
    this.#leaving.abort();
  }

  get names(): unknown {
    return JSON.parse(this.#received.split("data: ").at(-1) || "[]");
  }
}

test("presence.mjs lists users across servers and drops a crashed server's users", async () => {
  const program = new ExampleProgram("presence.mjs");
  const ports = await freePorts(6);
  const servers = ["a", "b", "c"].map((id, i) => {
    const peers = i === 0 ? [] : [`localhost:${ports[3]}`];
    return program.start([id, ports[i]!, ports[3 + i]!, ...peers]);
  });
  const users = servers.map(() => new User());
  const [ann, bob, cid] = users as [User, User, User];
  await Promise.all([
    ann.join(ports[0]!, "ann"),
    bob.join(ports[1]!, "bob"),
    cid.join(ports[2]!, "cid"),
  ]);
  await waitFor(async () => {
    for (const user of users) expect(user.names).toEqual(["ann", "bob", "cid"]);
  });
  servers[2]!.kill("SIGKILL");
  await waitFor(async () =>
    expect([ann.names, bob.names]).toEqual([
      ["ann", "bob"],
      ["ann", "bob"],
    ]),
  );
  ann.leave();
  await waitFor(async () => expect(bob.names).toEqual(["bob"]));
});

test("workers.mjs shares a counter between node:cluster workers", async () => {
  const [port] = await freePorts(1);
  new ExampleProgram("workers.mjs", { 3000: String(port) }).start([]);
  const visitsByNode = new Map<string, number>();
  const request = async (method: string): Promise<void> => {
    // The primary balances connections, not requests.
    const headers = { connection: "close" };
    const response = await fetch(`http://127.0.0.1:${port}`, { method, headers });
    const { node, visits } = (await response.json()) as { node: string; visits: number };
    visitsByNode.set(node, visits);
  };
  await waitFor(() => request("GET"));
  await request("POST");
  await waitFor(async () => {
    await request("GET");
    expect([...visitsByNode.values()]).toEqual([1, 1]);
  });
});

test("bridge.mjs syncs keys between two meshes and catches up on deletions after a restart", async () => {
  const [office, shop] = (await Promise.all(
    ["office", "shop"].map((id) => Mesh.open({ id, keys: [`the key of the ${id}`] })),
  )) as [Mesh, Mesh];
  onTestFinished(async () => void (await Promise.all([office.close(), shop.close()])));
  const ports = { 5001: portOf(office), 6001: portOf(shop), 5010: "0", 6010: "0" };
  const program = new ExampleProgram("bridge.mjs", ports);
  const keys = { OFFICE_KEY: "the key of the office", SHOP_KEY: "the key of the shop" };
  const both = (): unknown[] => [office, shop].map((mesh) => Object.fromEntries(mesh.entries()));

  office.set("secret", 1);
  office.set("public/hours", { from: 9, to: 17 });
  shop.set("public/offer", "tea");
  const bridge = program.start([], keys);
  const shared = { "public/hours": { from: 9, to: 17 }, "public/offer": "tea" };
  await waitFor(async () => expect(both()).toEqual([{ ...shared, secret: 1 }, shared]));
  for (const name of ["office", "shop"])
    await waitFor(async () => expect(await program.persistedEntries(name)).toEqual(shared));
  bridge.kill("SIGKILL");
  await once(bridge, "close");
  shop.delete("public/offer");
  // The shop's deletion must not be missed while the other mesh is still opening.
  const preload = new URL("slow_office.ts", import.meta.url);
  program.start([], { ...keys, NODE_OPTIONS: `--import=${preload.href}` });
  const rest = { "public/hours": { from: 9, to: 17 } };
  await waitFor(async () => expect(both()).toEqual([{ ...rest, secret: 1 }, rest]));
});
