/**
 * A mesh node that executes requests from its parent process, using only the public API.
 *
 * @module
 */
import { flushCompileCache } from "node:module";

import { Mesh, type MeshOptions, NoPeerError } from "../../../mesh/mod.ts";
import type { Operation, State } from "./oracle.ts";

export type Commands = typeof commands;

// Node.js would write the cache on exit, but this process is always killed.
flushCompileCache();

const options = JSON.parse(process.argv[2]!) as Omit<MeshOptions, "keys"> & { keys: [hex: string] };
// A raw key avoids the cost of deriving one from a passphrase on every start.
const mesh = await Mesh.open({ ...options, keys: [Buffer.from(options.keys[0], "hex")] });
const sums = mesh.map("sums", { merge: "sum" });
const log = mesh.log<number>("log");

const commands = {
  /** Applies and flushes an operation. Returns whether its delete removed a key. */
  async apply({ id, deleteId, sumKey, amount }: Operation): Promise<boolean> {
    const wasDeleted = deleteId !== undefined && mesh.delete(String(deleteId));
    mesh.set(String(id), id);
    sums.add(sumKey, amount);
    log.append(id);
    await flush();
    return wasDeleted;
  },
  partition: (ids: readonly string[]): void => mesh.partition(ids),
  read: (): State => ({
    map: Object.fromEntries(mesh.entries()),
    sums: Object.fromEntries(sums.entries()),
    log: Array.from(log.entries(), ({ value }) => value),
  }),
};

/** On a busy machine, a node without `dir` may be alone until its peers have restarted. */
function flush(): Promise<void> {
  return mesh.flush().catch((error: unknown) => {
    if (!(error instanceof NoPeerError)) throw error;
    return flush();
  });
}

process.on("message", ([id, command, argument]: [number, keyof Commands, never]) => {
  void Promise.resolve(commands[command](argument)).then((result) => process.send!([id, result]));
});
process.on("disconnect", () => process.exit());
