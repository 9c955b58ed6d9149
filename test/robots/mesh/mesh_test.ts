/**
 * Goal: programs that open a mesh share its keys over real UDP, with and without a key, over restarts and while
 * datagrams get lost.
 */
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { expect, onTestFinished, test, vi } from "vitest";

import { Mesh, type MeshOptions, type PeerEvent } from "../../../robots/mesh/mod.ts";
import { MemoryNetwork } from "../../../robots/transport/memory_network.ts";
import { tempDirectory } from "../../support/hearsay.ts";

const PATIENCE = { timeout: 60_000, interval: 20 };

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
  }, PATIENCE);
  return all;
}

test("what one writes the others read, and hear of", async () => {
  const [a, b, c] = await meshOf(["a", "web-1", "c"]);
  const changes = b!.changes();
  a!.set("greeting", { hello: "world" });
  expect((await changes.next()).value).toEqual({
    key: "greeting",
    value: { hello: "world" },
    by: "a",
  });
  await a!.flush();
  await vi.waitFor(() => expect(c!.get("greeting")).toEqual({ hello: "world" }), PATIENCE);
  const left = new Promise((resolve) => c!.on("peer", resolve));
  await a!.close();
  expect(await left).toEqual({ kind: "left", id: "a" });
  expect((await changes.return!()).done).toBe(true);
});

test.for<[Record<string, unknown>, string]>([
  [{ id: undefined }, "id must be 1 to 64 letters"],
  [{ bind: 99_999 }, "bind must be a port from 0 to 65535, or host:port: got 99999"],
  [{ bind: "somewhere" }, 'got "somewhere"'],
  [{ peers: [5001] }, "peers must be a list of texts"],
])("refuses options that cannot be meant: %j", async ([options, problem]) => {
  await expect(Mesh.open({ id: "a", ...options })).rejects.toThrow(problem);
});

test("a port can be a text, as the environment has it, and is free again after a failure", async () => {
  const first = await Mesh.open({ id: "a", bind: "0" });
  const bind = first.status().address;
  await first.close();
  await expect(Mesh.open({ id: "a", bind, peers: ["nowhere:99999"] })).rejects.toThrow("host:port");
  await using again = await Mesh.open({ id: "a", bind });
  expect(again.status().address).toBe(bind);
});

test("refuses what would not arrive as it is", async () => {
  await using mesh = await Mesh.open({ id: "a" });
  const values = [NaN, [1, Infinity], { tags: new Set([1]) }, { call: () => 1 }, new Map()];
  for (const value of values) {
    expect(() => mesh.set("x", value as never)).toThrow(
      /^cannot keep a value because it must be JSON/,
    );
  }
  expect(() => mesh.set("x".repeat(8001), 1)).toThrow("at most 8000 characters");
  mesh.set("x", { maybe: undefined, at: new Date(0) });
  expect(mesh.get("x")).toEqual({ at: "1970-01-01T00:00:00.000Z" });
});

test("who waits for another node hears that the mesh was closed before there was one", async () => {
  const mesh = await Mesh.open({ id: "alone" });
  mesh.set("greeting", "hello");
  const flushes = Promise.allSettled([mesh.flush(), mesh.flush()]);
  await mesh.close();
  expect(() => mesh.set("greeting", "again")).toThrow("the mesh is closed");
  await expect(mesh.flush()).rejects.toThrow("the mesh was closed");
  expect(await mesh.changes().next()).toEqual({ done: true, value: undefined });
  expect((await flushes).map(({ status }) => status)).toEqual(["rejected", "rejected"]);
});

test("a collection has a name of its own, and is there once", async () => {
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
  }, PATIENCE);
  expect(a.counter("x")).toBe(a.counter("x"));
  expect([...a.entries()]).toEqual([]);
});

test("without the key nobody is let in", async () => {
  const [a] = await meshOf(["a", "b"], { keys: ["a text that nobody can guess"] });
  const peers = [a!.status().address];
  const stranger = await open({ id: "x", peers, keys: ["another text"] });
  const plain = await open({ id: "y", peers });
  a!.set("secret", 1);
  await new Promise((resolve) => setTimeout(resolve, 1500));
  expect([stranger, plain].map((mesh) => mesh.get("secret"))).toEqual([undefined, undefined]);
  expect(a!.peers.map(({ id }) => id)).toEqual(["b"]);
});

test("the key can be changed while the mesh goes on", async () => {
  const [old, next] = ["the first key of all", "the second key of all"];
  const nodes = await meshOf(["a", "b"], { keys: [old] });
  const [a, b] = nodes as [Mesh, Mesh];
  const left = vi.fn<(event: PeerEvent) => void>();
  for (const mesh of nodes) mesh.on("peer", left);
  expect(() => a.keys.use(next)).toThrow("cannot use a key that was not added");
  for (const step of ["add", "use"] as const) {
    for (const mesh of nodes) {
      mesh.keys[step](next);
      a.set(`${step} at ${mesh.id}`, true);
      await vi.waitFor(() => expect(b.get(`${step} at ${mesh.id}`)).toBe(true), PATIENCE);
    }
  }
  for (const mesh of nodes) mesh.keys.remove(old);
  const peers = [a.status().address];
  const late = await open({ id: "late", peers, keys: [old] });
  const knowing = await open({ id: "knowing", peers, keys: [next] });
  await vi.waitFor(() => expect(knowing.get("use at b")).toBe(true), PATIENCE);
  expect(late.peers).toEqual([]);
  expect(left.mock.calls.filter(([event]) => event.id !== "knowing")).toEqual([]);
});

test.each<[string, Partial<MeshOptions>]>([
  ["syncIntervalMs must be a number from 1 to 3600000: got 0", { syncIntervalMs: 0 }],
  ['peerTimeoutMs must be a number from 1 to 3600000: got "4"', { peerTimeoutMs: "4" as never }],
  ["keys is an option of its transport", { keys: [new Uint8Array(32)] }],
  ["fanout must be a number from 1 to 1000: got 0.5", { fanout: 0.5 }],
  [
    "probeIntervalMs must be a number from 1 to 3600000: got Infinity",
    { probeIntervalMs: Infinity },
  ],
  ['its transport has another name than b: got "a"', { id: "b" }],
])("refuses options that cannot be meant: %s", async (problem, options) => {
  const transport = new MemoryNetwork().transport("a");
  await expect(Mesh.open({ id: "a", transport, ...options })).rejects.toThrow(
    `cannot open a mesh because ${problem}`,
  );
});

test.each<[string, object]>([
  ['keys must be a list of texts or bytes: got "string"', { keys: "x" }],
  ['keys must be a list of texts or bytes: got "object"', { keys: [undefined] }],
  [
    'peers must be a list of texts such as "localhost:5001": got ["http://a:1"]',
    { peers: ["http://a:1"] },
  ],
  ["retriesMax must be a number from 0 to 1000: got -1", { retry: { retriesMax: -1 } }],
])("refuses options of UDP that cannot be meant: %s", async (problem, options) => {
  await expect(Mesh.open({ id: "a", ...options })).rejects.toThrow(
    `cannot open a mesh because ${problem}`,
  );
});

test("refuses a merge rule that there is not", async () => {
  const mesh = await open({ id: "a" });
  expect(() => mesh.map("x", { merge: "nope" as never })).toThrow(
    'cannot merge because merge must be last, max, sum or a function: got "nope"',
  );
});

test("any address but loopback wants a key", async () => {
  await expect(Mesh.open({ id: "a", bind: { host: "0.0.0.0" } })).rejects.toThrow(/key/);
});

test("with a folder a node begins with what it had, alone too", async () => {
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

test("three nodes agree though a third of all datagrams get lost", async () => {
  const nodes = await meshOf(["a", "b", "c"], { faults: { rules: [{ kind: "loss", rate: 0.3 }] } });
  for (const [i, mesh] of nodes.entries())
    for (let n = 0; n < 50; n++) mesh.set(`${n % 10}`, `${i}:${n}`);
  await vi.waitFor(() => {
    const [first, ...others] = nodes.map((mesh) => JSON.stringify([...mesh.entries()]));
    for (const other of others) expect(other).toBe(first);
  }, PATIENCE);
  expect(nodes[0]!.status().keys).toBe(10);
});

test("of two nodes with one name the one that was started later leaves, whomever it joins through", async () => {
  const [first, other] = (await meshOf(["a", "b"])) as [Mesh, Mesh];
  const ended = vi.fn<(reason: Error) => void>();
  first.on("ended", ended);
  const later = await Mesh.open({ id: "a", peers: [other.status().address] });
  await expect(
    new Promise((_, reject) => {
      later.on("ended", reject);
    }),
  ).rejects.toThrow("cannot join the mesh because another node is named a");
  first.set("x", 1);
  await vi.waitFor(() => expect(other.get("x")).toBe(1), PATIENCE);
  expect(ended).not.toHaveBeenCalled();
});

test("a mesh can be closed twice, and what waits for it hears of that", async () => {
  const mesh = await Mesh.open({ id: "a", dir: tempDirectory() });
  const joined = mesh.joined();
  await Promise.all([mesh.close(), mesh.close()]);
  await mesh.close();
  await expect(joined).rejects.toThrow("cannot join because the mesh was closed before");
});

/** What a program that begins with an open mesh prints. */
async function printedBy(code: string, shell = "exec"): Promise<string> {
  const module = new URL("../../../robots/mesh/mod.ts", import.meta.url).href;
  const program = `import { Mesh } from "${module}";
    const mesh = await Mesh.open({ id: "a", dir: process.argv[1] });
    ${code}
    await mesh.close();`;
  const args = ["--input-type=module-typescript", "--eval", program, tempDirectory()];
  const script = `${shell} "$0" "$@"`;
  return (await promisify(execFile)("sh", ["-c", script, process.execPath, ...args])).stdout;
}

test("a listener that fails keeps nobody else from hearing", async () => {
  const printed = await printedBy(`
    process.on("uncaughtException", ({ message }) => console.log(message));
    for (const each of [mesh, mesh.map("of its own")]) {
      const listen = each === mesh ? (listener) => mesh.on("change", listener) : (listener) => each.onChange(listener);
      listen(() => { throw new Error("a fault of a listener"); });
      listen(({ key }) => console.log(key));
      each.set("x", 1);
      await new Promise((resolve) => setTimeout(resolve, 10));
    }`);
  expect(printed).toBe("x\na fault of a listener\n".repeat(2));
});

test.skipIf(process.platform === "win32")(
  "a journal that could not be written is written anew",
  async () => {
    const printed = await printedBy(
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
      // Files of at most 200 KiB.
      "ulimit -f 400; exec",
    );
    expect(printed).toBe("EFBIG\nundefined\n0,0 1,1 2,2\n");
  },
);

test("a closed mesh lets its process end", async () => {
  const module = new URL("../../../robots/mesh/mod.ts", import.meta.url).href;
  const code = `import { Mesh } from "${module}";
    const mesh = await Mesh.open({ id: "a", peers: ["127.0.0.1:9"] });
    await mesh.close();
    const beganMs = performance.now();
    process.on("exit", () => console.log(performance.now() - beganMs < 10_000));`;
  const args = ["--input-type=module-typescript", "--eval", code];
  const { stdout } = await promisify(execFile)(process.execPath, args);
  expect(stdout).toBe("true\n");
});

test("mutating written, read or emitted bytes leaves the stored value intact", async () => {
  const [a, b] = await meshOf(["a", "b"]);
  const changes = b!.changes();
  const written = Buffer.of(1, 2, 3);
  a!.set("blob", written);
  written.fill(7);
  const change = (await changes.next()).value as { value: Uint8Array };
  change.value.fill(8);
  for (const mesh of [a!, b!]) {
    (mesh.get("blob") as Uint8Array).fill(9);
    expect(mesh.get("blob")).toEqual(Uint8Array.of(1, 2, 3));
  }
});
