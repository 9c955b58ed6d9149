/**
 * `hearsay export RUN`: writes the results that a run has kept in Redis as a tar archive.
 *
 * @module
 */
import type { Command } from "commander";
import { eraseKeptSecret, readKeptResults } from "../../coordinator/results/kept_results.ts";
import { usageError, UserError } from "../../lib/platform/user_error.ts";
import type { RunName } from "../../robots/redis/keys.ts";
import { commandOnRun, type OpenRun, type RunFlags, withRun } from "./open_run.ts";
import { RESULT_FILE } from "../../robots/redis/result_directory.ts";
import { printNotice } from "../../ui/terminal/wrap.ts";

const BLOCK_BYTES = 512;

export function exportCommand(): Command {
  return commandOnRun(
    "export",
    "Write the secret or the curve, the report and run.json of a finished run to stdout, as a tar archive. The run must have been started with --keep-results. A hidden secret is then erased from Redis, so only the first export has it.",
  )
    .addHelpText(
      "after",
      `
Examples:
  hearsay run --run demo --redis redis://10.0.0.5 --keep-results
  hearsay export demo --redis redis://10.0.0.5 | tar -xvf -

Exit codes: 0 the archive was written; 1 Redis has no results for the run;
2 unusable arguments.`,
    )
    .action(async (run: RunName, flags: RunFlags) => {
      if (process.stdout.isTTY)
        throw usageError("cannot write an archive to a terminal: add | tar -xvf -");
      await withRun(run, flags, exportRun);
    });
}

async function exportRun({ store, description: { config, end } }: OpenRun): Promise<void> {
  const { run } = store;
  const files = await readKeptResults(store);
  if (files === undefined) {
    const reason = end
      ? "it was started without --keep-results, or its coordinator has not stored the results yet"
      : "it has not ended yet";
    throw new UserError(`cannot export run ${run}: ${reason}`);
  }
  // Only a timestamp is taken from Redis, so that its data cannot choose where the files go.
  const directory = run + (/-\d{8}T\d{6}\.\d{3}$/.exec(config.directory ?? "")?.[0] ?? "");
  const entries = [...files].flatMap(([name, bytes]) => tarEntry(`${directory}/${name}`, bytes));
  const archive = Buffer.concat([...entries, Buffer.alloc(2 * BLOCK_BYTES)]);
  const error = await new Promise<Error | null | undefined>((done) =>
    process.stdout.write(archive, done),
  );
  if (error) throw new UserError(`cannot write the archive: ${error.message}`);
  if (!config.isSecretHidden || end?.cause !== "won") return;
  if (!files.has(RESULT_FILE))
    printNotice(`note: an earlier export has erased ${RESULT_FILE} from Redis`);
  await eraseKeptSecret(store);
}

/** Encodes a file that only its owner can read in the POSIX ustar format. `path` fits 100 bytes. */
function tarEntry(path: string, bytes: Buffer): Buffer[] {
  const offsets = {
    mode: 100,
    uid: 108,
    gid: 116,
    size: 124,
    time: 136,
    sum: 148,
    type: 156,
    magic: 257,
  };
  const header = Buffer.alloc(BLOCK_BYTES);
  const writeOctal = (offset: number, digits: number, value: number): void =>
    void header.write(`${value.toString(8).padStart(digits, "0")}\0`, offset);
  header.write(path);
  writeOctal(offsets.mode, 7, 0o600);
  writeOctal(offsets.uid, 7, 0);
  writeOctal(offsets.gid, 7, 0);
  writeOctal(offsets.size, 11, bytes.length);
  writeOctal(offsets.time, 11, Math.floor(Date.now() / 1000));
  header.write("0", offsets.type);
  header.write("ustar\u{0}00", offsets.magic);
  // The checksum is computed while its own field holds spaces.
  header.fill(" ", offsets.sum, offsets.type);
  const checksum = header.reduce((sum, byte) => sum + byte, 0);
  writeOctal(offsets.sum, 6, checksum);
  return [header, bytes, Buffer.alloc((BLOCK_BYTES - (bytes.length % BLOCK_BYTES)) % BLOCK_BYTES)];
}
