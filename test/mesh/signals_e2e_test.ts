/** Tests that no way of ending a process loses a write that a node with `dir` made in an earlier turn. */
import { once } from "node:events";
import { Worker } from "node:worker_threads";
import { expect, test } from "vitest";

import { Mesh } from "../../mesh/mod.ts";
import { eventually } from "../support/eventually.ts";
import { tempDirectory } from "../support/hearsay.ts";
import { MESH_URL, runMeshProgram, startMeshProgram } from "../support/mesh_program.ts";
import { REQUIRES_POSIX } from "../support/requirements.ts";
import { byTier } from "../support/runs.ts";

const SIGNALS = ["SIGTERM", "SIGINT", "SIGHUP", "SIGKILL"] as const;

/**
 * Returns code that sets consecutive keys 100 times a second, and reports the count in the next turn.
 * Padding makes the node sync early, and compact its journal several times a second.
 */
function writer(dir: string, report: string, paddingBytes = 0): string {
  return `
    const mesh = await Mesh.open({ dir: ${JSON.stringify(dir)} });
    const numbers = mesh.map("numbers");
    setInterval(() => {
      numbers.set(String(numbers.size), true);
      mesh.set("padding", new Uint8Array(${paddingBytes}));
      const count = numbers.size;
      setImmediate(() => ${report});
    }, 10);`;
}

async function expectStored(dir: string, count: number): Promise<void> {
  await using mesh = await Mesh.open({ dir });
  const missing = Array.from({ length: count }, (_, i) => String(i)).filter(
    (key) => !mesh.map("numbers").has(key),
  );
  expect(missing).toEqual([]);
}

for (const [counts, tier] of byTier([8], [200]))
  test.each(counts)(
    "a process that %i signals end keeps every write of an earlier turn",
    { ...REQUIRES_POSIX, ...tier },
    async (signalCount) => {
      const dir = tempDirectory();
      for (let round = 0; round < signalCount; round++) {
        const signal = SIGNALS[round % SIGNALS.length]!;
        const paddingBytes = Math.floor(round / SIGNALS.length) % 2 === 0 ? 0 : 20_000;
        const program = startMeshProgram(writer(dir, "console.log(String(count))", paddingBytes));
        await eventually(() => program.stdout().split("\n").length > 3 + ((13 * round) % 41));
        program.process.kill(signal);
        const { stdout, stderr } = await program.finished;
        expect({ signal: program.process.signalCode, stderr }).toEqual({ signal, stderr: "" });
        await expectStored(dir, Number(stdout.trim().split("\n").at(-1)));
      }
    },
  );

test.each([
  ["a timer", "setTimeout"],
  ["an immediate", "setImmediate"],
])("a write in %s survives a kill in the very next callback", async (_, schedule) => {
  const dir = tempDirectory();
  await runMeshProgram(`
    const mesh = await Mesh.open({ dir: ${JSON.stringify(dir)} });
    mesh.set("color", "old");
    await mesh.flush();
    ${schedule}(async () => mesh.set("color", await "new"));
    ${schedule}(() => process.kill(process.pid, "SIGKILL"));`);
  await using mesh = await Mesh.open({ dir });
  expect(mesh.get("color")).toBe("new");
});

test("a terminated thread keeps every write of an earlier turn", async () => {
  const dir = tempDirectory();
  const code = `
    import { parentPort } from "node:worker_threads";
    import { Mesh } from "${MESH_URL}";
    ${writer(dir, "parentPort.postMessage(count)")}`;
  const worker = new Worker(new URL(`data:text/javascript,${encodeURIComponent(code)}`));
  let count = 0;
  while (count < 5) [count] = (await once(worker, "message")) as [number];
  await worker.terminate();
  await expectStored(dir, count);
});
