/**
 * Exhaustive crash and corruption tests for any store on a simulated disk.
 *
 * @module
 */
import { expect, it } from "vitest";

import { SimulatedDisk } from "../../../workbench/cluster/simulated_disk.ts";
import { seededRandom } from "../../../lib/random.ts";

export const DIRECTORY = "/var/data";
export const JOURNAL_PATH = `${DIRECTORY}/journal`;

/** A store in `DIRECTORY` that holds the integers from 0 up to some count. */
export interface Store {
  /** Opens the store, adds integers and closes it. Reports the total count after each flush. */
  write(disk: SimulatedDisk, onFlush: (count: number) => void): Promise<void>;
  /** Opens the store, returns its integers in order and closes it. */
  read(disk: SimulatedDisk): Promise<number[]>;
}

export function createDisk(seed = ""): SimulatedDisk {
  return new SimulatedDisk({ random: seededRandom(seed) });
}

export function range(length: number): number[] {
  return Array.from({ length }, (_, i) => i);
}

/** Registers tests that crash at every file operation, `seedCount` times each. */
export function testCrashes(store: Store, seedCount: number): void {
  it.for(["crash", "kill"] as const)(
    "keeps flushed data after a %s at any file operation",
    async (fault, { annotate }) => {
      let crashCount = 0;
      for (let nth = 1, wasInterrupted = true; wasInterrupted; nth++) {
        for (const seed of range(seedCount)) {
          const disk = createDisk(`${nth} ${seed}`);
          const first = await writeUntil(store, disk, nth, fault);
          ({ wasInterrupted } = first);
          await expectRecovery(store, disk, first.flushed);
          // A second crash interrupts the repair, and exposes anything that a kill left unsynced.
          const second = await writeUntil(store, disk, 1 + ((nth + seed) % 20), "crash");
          await expectRecovery(store, disk, Math.max(first.flushed, second.flushed));
          crashCount += Number(wasInterrupted) + Number(second.wasInterrupted);
        }
      }
      expect(crashCount).toBeGreaterThan(seedCount);
      await annotate(`${crashCount} crashes`);
    },
  );
}

/** Registers tests that damage every byte of the store. */
export function testCorruption(store: Store): void {
  it.for(["close", "crash"])(
    "never loses data silently if damaged after a %s",
    async (ending, { annotate }) => {
      const disk = createDisk();
      let total = 0;
      await store.write(disk, (count) => (total = count));
      if (ending === "crash") {
        disk.wipe();
        await new Promise<void>((resolve, reject) => {
          store
            .write(disk, (count) => {
              if (count < total) return;
              disk.crash();
              resolve();
            })
            .catch(reject);
        });
      }
      const counts = { recovered: 0, rejected: 0 };
      for (const damaged of damagedCopies(disk.copy().get(JOURNAL_PATH)!)) {
        disk.restore(new Map([[JOURNAL_PATH, damaged]]));
        const result = await store.read(disk).catch(String);
        if (typeof result === "string") {
          expect(result).toMatch(/^Storage(Corrupt|Version)Error: .*move the file aside/);
          expect(Buffer.compare(disk.copy().get(JOURNAL_PATH)!, damaged)).toBe(0);
          counts.rejected += 1;
        } else {
          expect(result).toEqual(range(total));
          counts.recovered += 1;
        }
        expect(disk.handleCount).toBe(0);
      }
      await annotate(`${counts.rejected} rejected, ${counts.recovered} fully recovered`);
    },
  );
}

/** Checks on a copy of the disk that the store holds a prefix of at least `flushed` integers. */
export async function expectRecovery(
  store: Store,
  disk: SimulatedDisk,
  flushed: number,
): Promise<void> {
  const copy = createDisk();
  copy.restore(disk.copy());
  const numbers = await store.read(copy);
  expect(numbers).toEqual(range(Math.max(flushed, numbers.length)));
}

async function writeUntil(store: Store, disk: SimulatedDisk, nth: number, fault: "crash" | "kill") {
  const interrupted = new Promise<boolean>((resolve) => {
    disk.beforeOperation(nth, () => {
      disk[fault]();
      resolve(true);
    });
  });
  let flushed = 0;
  const finished = store.write(disk, (count) => (flushed = count)).then(() => false);
  const wasInterrupted = await Promise.race([interrupted, finished]);
  return { wasInterrupted, flushed };
}

/** Yields a bit flip, a truncation, a zeroed sector and a double fault for each offset. */
function* damagedCopies(bytes: Uint8Array): Generator<Uint8Array, void> {
  for (const [offset, byte] of bytes.entries()) {
    const flipped = bytes.with(offset, byte ^ (1 << (offset % 8)));
    yield flipped;
    yield bytes.subarray(0, offset);
    yield bytes.slice().fill(0, offset, offset + 512);
    yield flipped.subarray(0, -1);
  }
}
