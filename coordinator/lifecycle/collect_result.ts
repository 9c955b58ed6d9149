/**
 * Brings the winner's bytes to the coordinator's machine, verifies them, and writes them to the
 * results directory and to `--out`.
 *
 * @module
 */
import { readFile, stat } from "node:fs/promises";
import { join } from "node:path";
import { writeAtomically } from "../../lib/storage/write_atomically.ts";
import { RESULT_TTL_MS } from "../../robots/redis/keys.ts";
import { RESULT_FILE } from "../../robots/redis/result_directory.ts";
import { ignoreOutage } from "../../redis/errors.ts";
import type { CollectedResult } from "../results/run_facts.ts";
import type { WrittenFile } from "../progress/run_tally.ts";
import type { RunContext } from "./setup.ts";

/**
 * Collects the result from the winner's file or, if that is out of reach, from Redis.
 *
 * @param isHostedHere Whether this coordinator started the winner's process.
 */
export async function collectResult(
  context: RunContext,
  written: WrittenFile,
  isHostedHere: boolean,
): Promise<CollectedResult> {
  const {
    options,
    config: { secret },
    directory,
  } = context;
  const problems: string[] = [];
  const warnings: string[] = [];
  // `factsOf` reports a winner with the wrong digest.
  if (written.sha256 !== secret.sha256) return { problems, warnings };
  const own = join(directory.path, RESULT_FILE);
  const verified = (bytes: Uint8Array | undefined): Uint8Array | undefined =>
    bytes && Buffer.compare(bytes, options.secret) === 0 ? bytes : undefined;
  const inPlace = verified(await readIfSized(own, secret.bytes));
  // The winner's path may belong to an unrelated file on this machine.
  let bytes =
    inPlace ??
    verified(await readIfSized(written.path, secret.bytes)) ??
    verified(await download(context));
  context.termination.throwIfLeaving(context.store);
  if (bytes === undefined) {
    if (isHostedHere && written.path === own) {
      return { problems: [`${own} is missing or differs from the secret`], warnings };
    }
    warnings.push(
      `the result of ${written.robot} did not arrive, so the copy was made from the input, which has the same digest`,
    );
    bytes = options.secret;
  }
  let copy = inPlace && own;
  // The winner may have been killed before it synced its file, so even a correct one is synced here.
  for (const path of [own, options.out]) {
    if (path === undefined) continue;
    try {
      await writeAtomically(path, bytes, "coordinator");
      copy = path;
    } catch (error) {
      // Only the file that the user asked for is essential.
      const list = path === (options.out ?? own) ? problems : warnings;
      list.push(`the coordinator cannot write ${path}: ${(error as Error).message}`);
    }
  }
  return { copy, problems, warnings };
}

/** Reads a regular file of the given size. A path from Redis could name a pipe or a huge file. */
async function readIfSized(path: string, bytes: number): Promise<Uint8Array | undefined> {
  try {
    const stats = await stat(path);
    return stats.isFile() && stats.size === bytes ? await readFile(path) : undefined;
  } catch {
    return undefined;
  }
}

async function download(context: RunContext): Promise<Uint8Array | undefined> {
  const { store, display, logger, termination } = context;
  let isLong = false;
  try {
    const values = await store.result.read([RESULT_FILE], {
      retry: termination.retry,
      isCanceled: () => isLong && termination.skipsWaits,
      onProgress: (progress) => {
        isLong = true;
        display.note(`fetching the result from Redis: ${progress}`);
        store.redis.pexpire(store.keys.result, RESULT_TTL_MS).catch(ignoreOutage);
      },
    });
    return values.get(RESULT_FILE);
  } catch (error) {
    ignoreOutage(error);
    logger.warn({ event: "result-download-failed", error: String(error) });
    return undefined;
  }
}
