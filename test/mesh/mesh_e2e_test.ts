/** Tests the `Mesh` API over real UDP, including encryption, restarts and packet loss. */
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { expect, onTestFinished, test, vi } from "vitest";

import { Mesh, type MeshOptions, type PeerEvent } from "../../mesh/mod.ts";
import { MemoryNetwork } from "../../lib/transport/memory_network.ts";
import { tempDirectory } from "../support/hearsay.ts";
import { REQUIRES_POSIX } from "../support/requirements.ts";

const WAIT_OPTIONS = { timeout: 60_000, interval: 20 };

async function open(options: MeshOptions): Promise<Mesh> {
  const mesh = await Mesh.open(options);
  onTestFinished(() => mesh.close());
  return mesh;
}

async function meshOf(
  ids: readonly string[],
  options: Omit<MeshOptions, "id"> = {},
): Promise<readonly Mesh[]> {
  const first = await open({ id: ids[0]!, ...options });
  const peers = [first.status().address];
  const others = ids.slice(1).map((id) => open({ id, peers, ...options }));
  const all = [first, ...(await Promise.all(others))];
  await vi.waitFor(() => {
    for (const mesh of all) expect(mesh.status().alive).toBe(ids.length - 1);
  }, WAIT_OPTIONS);
  return all;
}

test("replicates a write and emits change and peer events", async () => {
  const [a, b, c] = await meshOf(["a", "web-1", "c"]);
  const changes = b!.changes();
  a!.set("message", { hello: "world" });
  expect((await changes.next()).value).toEqual({
    kind: "set",
    key: "message",
    value: { hello: "world" },
    origin: "a",
  });
  await a!.flush();
  await vi.waitFor(() => expect(c!.get("message")).toEqual({ hello: "world" }), WAIT_OPTIONS);
  const left = new Promise((resolve) => c!.on("peer", resolve));
  await a!.close();
  expect(await left).toEqual({ kind: "left", id: "a" });
  expect((await changes.return!()).done).toBe(true);
});

test.for<[Record<string, unknown>, string]>([
  [{ id: 7 }, "id must be a string, got a number"],
  [{ bind: 99_999 }, 'bind must be a port number (0 to 65535) or a "host:port" string, got 99999'],
  [{ bind: "somewhere" }, 'got "somewhere"'],
  [{ peers: [5001] }, "peers must be an array of strings"],
])("rejects invalid options: %j", async ([options, problem]) => {
  await expect(Mesh.open({ id: "a", ...options })).rejects.toThrow(problem);
});

test("accepts a string for the bind option and releases the port if open() fails", async () => {
  const first = await Mesh.open({ id: "a", bind: "0" });
  const bind = first.status().address;
  await first.close();
  await expect(Mesh.open({ id: "a", bind, peers: ["nowhere:99999"] })).rejects.toThrow("host:port");
  await using reopened = await Mesh.open({ id: "a", bind });
  expect(reopened.status().address).toBe(bind);
});

test("rejects keys that are too long and values that JSON cannot represent", async () => {
  await using mesh = await Mesh.open({ id: "a" });
  const values = [NaN, [1, Infinity], { tags: new Set([1]) }, { call: () => 1 }, new Map()];
  for (const value of values) {
    expect(() => mesh.set("x", value as never)).toThrow(/^value must be JSON/);
  }
  expect(() => mesh.set("x".repeat(8001), 1)).toThrow("at most 8000 characters");
  expect(() => mesh.set("x", { at: new Date(0) })).toThrow("got a Date");
  mesh.set("x", { maybe: undefined });
  expect(mesh.get("x")).toStrictEqual({});
});

test("closing the mesh makes pending flushes and later writes fail", async () => {
  const mesh = await Mesh.open({ id: "alone" });
  mesh.set("message", "hello");
  const flushes = Promise.allSettled([mesh.flush(), mesh.flush()]);
  await mesh.close();
  expect(() => mesh.set("message", "again")).toThrow("the mesh is closed");
  await expect(mesh.flush()).rejects.toThrow("cannot flush: the mesh is closed");
  expect(await mesh.changes().next()).toEqual({ done: true, value: undefined });
  expect((await flushes).map(({ status }) => status)).toEqual(["rejected", "rejected"]);
});

test("named collections replicate independently and are cached by name", async () => {
  const [a, b] = (await meshOf(["a", "b"])) as [Mesh, Mesh];
  a.map("best", { merge: "max" }).add("ann", 7);
  a.map("money", { merge: "sum" }).add("ann", 7);
  b.map("money", { merge: "sum" }).add("ann", -2);
  b.map<string>("names").set("ann", "Ann");
  b.map<string[]>("seen", { merge: (x, y) => [...new Set([...x, ...y])].sort() }).add("ann", ["b"]);
  await vi.waitFor(() => {
    expect(b.map("best", { merge: "max" }).get("ann")).toBe(7);
    expect(a.map("money", { merge: "sum" }).get("ann")).toBe(5);
    expect(a.map("names", { merge: "last" }).get("ann")).toBe("Ann");
  }, WAIT_OPTIONS);
  expect(a.counter("x")).toBe(a.counter("x"));
  expect([...a.entries()]).toEqual([]);
});

test("nodes with a wrong or missing encryption key cannot join", async () => {
  const [a] = await meshOf(["a", "b"], { keys: ["a strong test passphrase"] });
  const peers = [a!.status().address];
  const wrongKey = await open({ id: "x", peers, keys: ["another passphrase"] });
  const plain = await open({ id: "y", peers });
  a!.set("secret", 1);
  await new Promise((resolve) => setTimeout(resolve, 1500));
  expect([wrongKey, plain].map((mesh) => mesh.get("secret"))).toEqual([undefined, undefined]);
  expect(a!.peers.map(({ id }) => id)).toEqual(["b"]);
});

test("rotates the encryption key without disrupting the mesh", async () => {
  const old = "the old passphrase";
  const next = "the new passphrase";
  const nodes = await meshOf(["a", "b"], { keys: [old] });
  const [a, b] = nodes as [Mesh, Mesh];
  const left = vi.fn<(event: PeerEvent) => void>();
  for (const mesh of nodes) mesh.on("peer", left);
  expect(() => a.keyring.use(next)).toThrow("cannot use a key that is not in the keyring");
  for (const step of ["add", "use"] as const) {
    for (const mesh of nodes) {
      mesh.keyring[step](next);
      a.set(`${step} at ${mesh.id}`, true);
      await vi.waitFor(() => expect(b.get(`${step} at ${mesh.id}`)).toBe(true), WAIT_OPTIONS);
    }
  }
  for (const mesh of nodes) mesh.keyring.remove(old);
  const peers = [a.status().address];
  const late = await open({ id: "late", peers, keys: [old] });
  const current = await open({ id: "current", peers, keys: [next] });
  await vi.waitFor(() => expect(current.get("use at b")).toBe(true), WAIT_OPTIONS);
  expect(late.peers).toEqual([]);
  expect(left.mock.calls.filter(([event]) => event.id !== "current")).toEqual([]);
});

test.each<[string, Partial<MeshOptions>]>([
  ["syncIntervalMs must be a number from 1 to 3600000, got 0", { syncIntervalMs: 0 }],
  ["peerTimeoutMs must be a number, got a string", { peerTimeoutMs: "4" as never }],
  ["cannot combine keys with a custom transport", { keys: [new Uint8Array(32)] }],
  ["fanout must be a number from 1 to 1000, got 0.5", { fanout: 0.5 }],
  [
    "probeIntervalMs must be a number from 1 to 3600000, got Infinity",
    { probeIntervalMs: Infinity },
  ],
  ['transport.self must match id "b", got "a"', { id: "b" }],
])("rejects invalid options when a custom transport is used: %s", async (problem, options) => {
  const transport = new MemoryNetwork().transport("a");
  await expect(Mesh.open({ id: "a", transport, ...options })).rejects.toThrow(problem);
});

test.each<[string, object]>([
  ["keys must be an array of strings or Uint8Arrays, got a string", { keys: "x" }],
  [
    "keys must be an array of strings or Uint8Arrays, got undefined at index 0",
    { keys: [undefined] },
  ],
  [
    'peers must be an array of strings such as "localhost:5001", got ["http://a:1"]',
    { peers: ["http://a:1"] },
  ],
  ["retriesMax must be a number from 0 to 1000, got -1", { retry: { retriesMax: -1 } }],
])("rejects invalid UDP options: %s", async (problem, options) => {
  await expect(Mesh.open({ id: "a", ...options })).rejects.toThrow(problem);
});

test("rejects an unknown merge rule", async () => {
  const mesh = await open({ id: "a" });
  expect(() => mesh.map("x", { merge: "nope" as never })).toThrow(
    'merge must be "last", "max", "sum" or a function, got "nope"',
  );
});

test("requires an encryption key for a non-loopback address", async () => {
  await expect(Mesh.open({ id: "a", bind: { host: "0.0.0.0" } })).rejects.toThrow(/key/);
});

test("a standalone node locks its data directory and restores its saved state", async () => {
  const dir = tempDirectory();
  const first = await Mesh.open({ id: "a", dir });
  first.set("kept", [1, 2]);
  first.counter("starts").add();
  await first.flush();
  await first.close();
  const second = await open({ id: "a", dir });
  expect(second.get("kept")).toEqual([1, 2]);
  second.counter("starts").add();
  expect(second.counter("starts").value).toBe(2);
  await expect(Mesh.open({ id: "b", dir })).rejects.toThrow(/in use/);
});

test("three nodes converge under 30% packet loss", async () => {
  const nodes = await meshOf(["a", "b", "c"], { faults: { rules: [{ kind: "loss", rate: 0.3 }] } });
  for (const [i, mesh] of nodes.entries())
    for (let n = 0; n < 50; n++) mesh.set(`${n % 10}`, `${i}:${n}`);
  await vi.waitFor(() => {
    const [first, ...others] = nodes.map((mesh) => JSON.stringify([...mesh.entries()]));
    for (const other of others) expect(other).toBe(first);
  }, WAIT_OPTIONS);
  expect(nodes[0]!.status().keyCount).toBe(10);
});

test("a node with a duplicate ID emits 'nameConflict' even if it joins through a third node", async () => {
  const [first, other] = (await meshOf(["a", "b"])) as [Mesh, Mesh];
  const onConflict = vi.fn<(reason: Error) => void>();
  first.on("nameConflict", onConflict);
  const later = await Mesh.open({ id: "a", peers: [other.status().address] });
  await expect(
    new Promise((_, reject) => {
      later.on("nameConflict", reject);
    }),
  ).rejects.toThrow("cannot join the mesh: another node is named a");
  first.set("x", 1);
  await vi.waitFor(() => expect(other.get("x")).toBe(1), WAIT_OPTIONS);
  expect(onConflict).not.toHaveBeenCalled();
  // Close it before `other`, which may still believe that "a" has left, and so not say goodbye to it.
  await first.close();
});

test("close() is idempotent and causes a pending joined() call to reject", async () => {
  const mesh = await Mesh.open({ id: "a", dir: tempDirectory(), bootstrapExpect: 2 });
  const joined = mesh.joined();
  joined.catch(() => {});
  await Promise.all([mesh.close(), mesh.close()]);
  await mesh.close();
  await expect(joined).rejects.toThrow("cannot join: the mesh is closed");
});

/** Runs `code` in a child process with an open `mesh` and returns its stdout. */
async function runWithMesh(code: string, shell = "exec"): Promise<string> {
  const module = new URL("../../mesh/mod.ts", import.meta.url).href;
  const program = `import { Mesh } from "${module}";
    const mesh = await Mesh.open({ id: "a", dir: process.argv[1] });
    ${code}
    await mesh.close();`;
  const args = ["--input-type=module-typescript", "--eval", program, tempDirectory()];
  const script = `${shell} "$0" "$@"`;
  return (await promisify(execFile)("sh", ["-c", script, process.execPath, ...args])).stdout;
}

test("a throwing listener does not prevent other listeners from running", async () => {
  const printed = await runWithMesh(`
    process.on("uncaughtException", ({ message }) => console.log(message));
    for (const each of [mesh, mesh.map("named")]) {
      const listen = each === mesh ? (listener) => mesh.on("change", listener) : (listener) => each.onChange(listener);
      listen(() => { throw new Error("listener failed"); });
      listen(({ key }) => console.log(key));
      each.set("x", 1);
      await new Promise((resolve) => setTimeout(resolve, 10));
    }`);
  expect(printed).toBe("x\nlistener failed\n".repeat(2));
});

test("flush() rewrites the journal after a write failure", REQUIRES_POSIX, async () => {
  const printed = await runWithMesh(
    `process.on("SIGXFSZ", () => {});
    const large = new Uint8Array(100 * 1024);
    for (let i = 0; i < 3; i++) mesh.set(String(i), large);
    console.log(await mesh.flush().catch(({ code }) => code));
    for (let i = 0; i < 3; i++) mesh.set(String(i), i);
    console.log(await mesh.flush());
    await mesh.close();
    const again = await Mesh.open({ id: "a", dir: process.argv[1] });
    console.log([...again.entries()].join(" "));
    await again.close();`,
    // Limit the file size to 200 KiB.
    "ulimit -f 400; exec",
  );
  expect(printed).toBe("EFBIG\nundefined\n0,0 1,1 2,2\n");
});

test("a closed mesh does not keep the process alive", async () => {
  const module = new URL("../../mesh/mod.ts", import.meta.url).href;
  const code = `import { Mesh } from "${module}";
    const mesh = await Mesh.open({ id: "a", peers: ["127.0.0.1:9"] });
    await mesh.close();
    const startMs = performance.now();
    process.on("exit", () => console.log(performance.now() - startMs < 10_000));`;
  const args = ["--input-type=module-typescript", "--eval", code];
  const { stdout } = await promisify(execFile)(process.execPath, args);
  expect(stdout).toBe("true\n");
});
