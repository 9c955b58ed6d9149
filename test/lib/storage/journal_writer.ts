/**
 * A child process that appends consecutive numbers to a journal until it is killed, printing the
 * latest number after each flush. Its snapshots contain only the latest number.
 *
 * @module
 */
import { FILE_JOURNALS } from "./journals.ts";

/** Number of records per flush. */
const BATCH_SIZE = 3;

/** Number of flushes between snapshots. */
const SNAPSHOT_EVERY = 7;

const [kind = "", directory = ""] = process.argv.slice(2);
const journal = await FILE_JOURNALS[kind]!(directory);
let last = 0;
for (const record of journal.records) last = Number(Buffer.from(record).toString());

for (let flushes = 1; ; flushes++) {
  for (let i = 0; i < BATCH_SIZE; i++) journal.append(Buffer.from(String((last += 1))));
  if (flushes % SNAPSHOT_EVERY === 0) void journal.snapshot([Buffer.from(String(last))]);
  await journal.flush();
  process.stdout.write(`${last}\n`);
}
