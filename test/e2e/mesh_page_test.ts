/** Tests the example programs in the guides to the mesh, including their shutdown. */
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
import { byTier } from "../support/runs.ts";

const ROOT = join(import.meta.dirname, "../..");
const PAGES = ["examples", "deployment"].map((name) => `docs/mesh/${name}.md`);
const SIGNALS = byTier<NodeJS.Signals>(["SIGINT"], ["SIGTERM"]);

/** Returns the first example in the guides that starts with `prefix`. */
function exampleOf(prefix: string): string {
  const text = PAGES.map((page) => readFileSync(join(ROOT, page), "utf8")).join("\n");
  const example = blocksOf(text, ["js"]).find((block) => block.startsWith(prefix));
  expect(example, `an example that starts with ${prefix}`).toBeDefined();
  return example!;
}

/** Sends a signal, and expects the program to end by itself without an error. */
async function expectCleanExit(child: ChildProcess, signal: NodeJS.Signals): Promise<void> {
  child.kill(signal);
  expect(await once(child, "exit")).toEqual([0, null]);
}

/** An example program extracted into a temporary directory. */
class ExampleProgram {
  readonly #directory: string;
  readonly #home = tempDirectory();
  readonly #name: string;

  constructor(name: string, code = exampleOf(`// ${name}\n`)) {
    // Place the program inside this package, so that importing "hearsay" resolves.
    mkdirSync(join(ROOT, ".cache"), { recursive: true });
    const directory = mkdtempSync(join(ROOT, ".cache/mesh-page-"));
    onTestFinished(() => rmSync(directory, { recursive: true }));
    writeFileSync(join(directory, name), code);
    this.#directory = directory;
    this.#name = name;
  }

  start(args: readonly (string | number)[]): ChildProcess {
    const options = {
      cwd: this.#directory,
      env: { ...process.env, HOME: this.#home, USERPROFILE: this.#home },
      stdio: "inherit",
    } as const;
    const child = spawn(process.execPath, [this.#name, ...args.map(String)], options);
    onTestFinished(() => void child.kill("SIGKILL"));
    return child;
  }

  write(name: string, code: string): void {
    writeFileSync(join(this.#directory, name), code);
  }

  /** Opens a copy of the program's data directory `~/name`, and returns the result of `read`. */
  async readPersisted<T>(name: string, read: (mesh: Mesh) => T): Promise<T> {
    const dir = tempDirectory();
    cpSync(join(this.#home, name), dir, { recursive: true });
    await using mesh = await Mesh.open({ dir });
    return read(mesh);
  }
}

/** Resolves once a peer announces that it leaves, which a killed process cannot do. */
function departureFrom(mesh: Mesh): Promise<void> {
  return new Promise((resolve) => mesh.on("peer", ({ kind }) => kind === "left" && resolve()));
}

/** A client that connects to a presence server and tracks the latest list of online users. */
class User {
  #leaving = new AbortController();
  #received = "";

  async join(port: number, name: string): Promise<void> {
    this.#leaving = new AbortController();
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
  await ann.join(ports[0]!, "ann");
  await waitFor(async () => expect(bob.names).toEqual(["ann", "bob"]));
  await expectCleanExit(servers[0]!, "SIGINT");
  await waitFor(async () => expect(bob.names).toEqual(["bob"]));
  await expectCleanExit(servers[1]!, "SIGTERM");
});

for (const [rows, tier] of SIGNALS)
  test.each(rows)(
    "the graceful shutdown starts on %s and ignores more signals",
    tier,
    async (first) => {
      await using peer = await Mesh.open();
      const [port] = await freePorts(1);
      const program = `import { createServer } from "node:http";
    import { Mesh } from "hearsay";
    const mesh = await Mesh.open({ peers: ["${peer.status().address}"] });
    await mesh.joined();
    const server = createServer((request, response) => {
      response.writeHead(200, { connection: "close" }).flushHeaders();
      mesh.subscribe("respond", () => (mesh.set("last write", true), response.end()));
    }).listen(${port}, "127.0.0.1");
    const close = server.close.bind(server);
    server.close = (callback) => (mesh.counter("shutdowns").add(1), close(callback));
    ${exampleOf("const stopSignal")}`;
      const child = new ExampleProgram("server.mjs", program).start([]);
      // A request in progress holds the shutdown until the other signals have been sent.
      const response = await waitFor(() => fetch(`http://127.0.0.1:${port}`));
      child.kill(first);
      await waitFor(async () => expect(peer.counter("shutdowns").value).toBe(1));
      const ends = Promise.all([once(child, "exit"), departureFrom(peer), response.text()]);
      child.kill("SIGINT");
      child.kill("SIGTERM");
      peer.publish("respond", null);
      expect((await ends)[0]).toEqual([0, null]);
      expect([peer.counter("shutdowns").value, peer.get("last write")]).toEqual([1, true]);
    },
  );

for (const [rows, tier] of SIGNALS)
  test.each(rows)("the booking server hands off its bookings on %s", tier, async (signal) => {
    await using peer = await Mesh.open({ insecure: true });
    const [port] = await freePorts(1);
    const source = readFileSync(join(ROOT, "docs/examples/booking/server.mjs"), "utf8")
      .replace('bind: "0.0.0.0:7946", peers', `peers: ["${peer.status().address}"]`)
      .replace("listen(80)", `listen(${port}, "127.0.0.1")`);
    const child = new ExampleProgram("server.mjs", source).start([]);
    await waitFor(async () => expect(peer.peers).toHaveLength(1));
    await waitFor(() => fetch(`http://127.0.0.1:${port}/7`, { method: "POST" }));
    await expectCleanExit(child, signal);
    expect(peer.get("7")).toBe("booked");
  });

for (const [rows, tier] of SIGNALS)
  test.each(rows)(
    "mesh.mjs keeps its node across reloads, and closes it on %s",
    tier,
    async (signal) => {
      // Each query makes Node evaluate the module again, as a development server does after an edit.
      const server = `for (const version of [1, 2, 3]) {
      const { mesh } = await import("./mesh.mjs?" + version);
      mesh.counter("loads").add(1);
    }
    process.kill(process.pid, "${signal}");`;
      const program = new ExampleProgram("server.mjs", server);
      program.write("mesh.mjs", exampleOf("// mesh.mjs\n"));
      expect(await once(program.start([]), "exit")).toEqual([0, null]);
      expect(await program.readPersisted(".my-app", (mesh) => mesh.counter("loads").value)).toBe(3);
    },
  );
