/** Counts how often a join and a restart encode and decode each entry. */
import { afterEach, expect, test, vi } from "vitest";

import { ByteReader, ByteWriter } from "../../lib/bytes.ts";
import { simulateMesh } from "../support/simulated_mesh.ts";

/** Enough keys for a download of several pages. */
const KEY_COUNT = 3000;

afterEach(() => void vi.restoreAllMocks());

test("a join and a restart each decode an entry once, and only the sender encodes it", () =>
  simulateMesh(async (sim) => {
    const a = await sim.open("a");
    for (let i = 0; i < KEY_COUNT; i++) a.set(`k${i}`, "payload");
    await sim.sleep(1000);
    const writes = vi.spyOn(ByteWriter.prototype, "text").mock;
    const reads = vi.spyOn(ByteReader.prototype, "text").mock;
    const counts = () => ({
      encoded: writes.calls.filter(([text]) => text === '"payload"').length,
      decoded: reads.results.filter(({ value }) => value === '"payload"').length,
    });
    const b = await sim.open("b", { seeds: ["a"], dir: "/data" });
    await b.joined();
    await sim.sleep(1000);
    b.set("extra", 1);
    await b.flush();
    await b.close();
    expect(counts()).toEqual({ encoded: KEY_COUNT, decoded: KEY_COUNT });
    await a.close();
    const restarted = await sim.open("b", { dir: "/data" });
    expect(restarted.status().keyCount).toBe(KEY_COUNT + 1);
    expect(counts()).toEqual({ encoded: KEY_COUNT, decoded: 2 * KEY_COUNT });
  }));
