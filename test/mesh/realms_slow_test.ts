/**
 * Tests the mesh in a `node:vm` context, as Jest runs it. The context has its own `Error`,
 * `Uint8Array` and `Date`, so `instanceof` fails for values that cross its boundary in either
 * direction. test/tools/package_e2e_test.ts runs Jest itself.
 */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createContext, runInContext } from "node:vm";
import { build } from "rolldown";
import { Server } from "socket.io";
import { beforeAll, expect, onTestFinished, test, vi } from "vitest";

import type * as SocketIoModule from "../../mesh/adapters/socket_io.ts";
import type * as MeshModule from "../../mesh/mod.ts";
import { eventually } from "../support/eventually.ts";

const ROOT = join(import.meta.dirname, "../..");

let sandboxed: typeof MeshModule & typeof SocketIoModule;

beforeAll(async () => {
  const entry = ["mesh/mod.ts", "mesh/adapters/socket_io.ts"]
    .map((path) => `export * from ${JSON.stringify(join(ROOT, path))};`)
    .join("");
  const { output } = await build({
    input: "entry",
    plugins: {
      name: "entry",
      resolveId: (id) => (id === "entry" ? id : null),
      load: (id) => (id === "entry" ? entry : null),
    },
    platform: "node",
    external: [/^socket\.io/],
    output: { format: "cjs" },
    write: false,
  });
  const context = createContext();
  const builtIns = runInContext("Object.getOwnPropertyNames(globalThis)", context) as string[];
  for (const name of Object.getOwnPropertyNames(globalThis)) {
    const get = (): unknown => Reflect.get(globalThis, name);
    if (!builtIns.includes(name)) Object.defineProperty(context, name, { get, configurable: true });
  }
  // Under jsdom, the global class differs from the one of Node's signals.
  Object.defineProperty(context, "AbortSignal", { value: class extends AbortSignal {} });
  // Node 22 defines these symbols only in its own realm, so Jest adds them too.
  runInContext(
    `for (const name of ["dispose", "asyncDispose"]) Symbol[name] ??= Symbol.for("nodejs." + name)`,
    context,
  );
  const load = runInContext(
    `(require, exports) => { ${output[0].code}\nreturn exports; }`,
    context,
  ) as (require: NodeJS.Require, exports: object) => typeof sandboxed;
  sandboxed = load(createRequire(import.meta.url), {});
});

async function open(options?: MeshModule.MeshOptions): Promise<MeshModule.Mesh> {
  const mesh = await sandboxed.Mesh.open(options);
  onTestFinished(() => mesh.close());
  return mesh;
}

function temporaryDirectory(): string {
  const directory = mkdtempSync(join(tmpdir(), "hearsay-realms-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  return directory;
}

/** Resolves to the next process warning, which is not printed. */
function nextWarning(): Promise<Error> {
  const printers = process.listeners("warning");
  process.removeAllListeners("warning");
  onTestFinished(() => printers.forEach((printer) => process.on("warning", printer)));
  return new Promise((resolve) => process.once("warning", resolve));
}

test("creates a data directory and reads it back", async () => {
  const dir = join(temporaryDirectory(), "new", "data");
  const first = await open({ dir });
  first.set("key", "kept");
  await first.close();
  expect((await open({ dir })).get("key")).toBe("kept");
});

test("reports the message of a system error without its class name", async () => {
  const dir = join(temporaryDirectory(), "file");
  writeFileSync(dir, "");
  await expect(open({ dir })).rejects.toThrow(/as a data directory: (?!Error)/);
});

test("replicates bytes and JSON from another realm, with a Buffer as the key", async () => {
  const keys = [Buffer.alloc(32, 7)];
  const a = await open({ keys });
  const b = await open({ keys, peers: [a.status().address] });
  a.set("bytes", Buffer.of(1, 2));
  a.set("json", structuredClone({ list: [{ n: 1 }] }));
  await eventually(() => b.size === 2);
  expect([...(b.get("bytes") as Uint8Array)]).toEqual([1, 2]);
  expect(b.get("json")).toEqual({ list: [{ n: 1 }] });
});

test("accepts a signal from another realm, but not in place of the options", async () => {
  const mesh = await open();
  const signal = AbortSignal.abort(new Error("stopped"));
  await expect(mesh.flush({ signal })).rejects.toThrow("stopped");
  await expect(mesh.flush(signal as never)).rejects.toThrow("got an AbortSignal");
  expect(() => Reflect.apply(mesh.close.bind(mesh), mesh, [signal])).toThrow("cannot use signal");
});

test("emits a problem as a process warning with its name and code", async () => {
  const seed = await open({ cluster: "other" });
  const warning = nextWarning();
  await open({ peers: [seed.status().address] });
  expect(await warning).toMatchObject({
    name: "JoinError",
    code: new sandboxed.JoinError("").code,
    message: expect.stringContaining("cluster"),
  });
});

test("the Socket.IO adapter sends a Date from another realm, and warns of a failure", async () => {
  const a = await open();
  const b = await open({ peers: [a.status().address] });
  await eventually(() => a.peers.length === 1 && b.peers.length === 1);
  const [sender, receiver] = [a, b].map(
    (mesh) => new Server(createServer(), { adapter: sandboxed.createAdapter(mesh) }),
  );
  const listener = vi.fn<(date: Date) => void>();
  receiver!.on("date", listener);
  sender!.serverSideEmit("date", new Date(5));
  await eventually(() => listener.mock.calls.length > 0);
  expect(listener).toHaveBeenCalledWith(expect.toSatisfy((date: Date) => +date === 5));

  const warning = nextWarning();
  sender!.emit("large", "x".repeat(5 * 2 ** 20));
  expect((await warning).message).toContain("bytes");
});
