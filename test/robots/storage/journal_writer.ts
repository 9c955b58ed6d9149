/**
 * A process that counts in a journal until it is killed: each record is the next number, and a snapshot is the
 * last one. It says which numbers are on the disk.
 *
 * @module
 */
import { FILE_JOURNALS } from "./journals.ts";

/** Records that go together. */
const COMPANY = 3;

/** Flushes between two snapshots. */
const SNAPSHOT_EVERY = 7;

const [kind = "", directory = ""] = process.argv.slice(2);
const journal = await FILE_JOURNALS[kind]!(directory);
let last = 0;
for (const record of journal.records) last = Number(Buffer.from(record).toString());

for (let flushes = 1; ; flushes++) {
  for (let i = 0; i < COMPANY; i++) journal.append(Buffer.from(String((last += 1))));
  if (flushes % SNAPSHOT_EVERY === 0) void journal.snapshot([Buffer.from(String(last))]);
  await journal.flush();
  process.stdout.write(`${last}\n`);
}
