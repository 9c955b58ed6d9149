// Finds out what each of PostgreSQL's isolation levels provides. Install hearsay, vitest and pg, put
// the address of a server in DATABASE_URL, and run `npx vitest run`.
//
// Two clients read both rows of a table, and then each writes one. Neither writes until both have
// read, so the anomalies occur on every run. READ COMMITTED loses an update. REPEATABLE READ is
// snapshot isolation, which allows write skew. SERIALIZABLE aborts one of the two transactions.
import { checkHistory, HistoryRecorder } from "hearsay/testing";
import pg from "pg";
import { expect, onTestFinished, test } from "vitest";

test.for([
  ["READ COMMITTED", /^read-committed$/],
  ["REPEATABLE READ", /^snapshot-isolation$/],
  ["SERIALIZABLE", /serializable$/],
])("%s provides %s", { timeout: 60_000 }, async ([level, provided]) => {
  const pool = new pg.Pool({ connectionString: process.env.DATABASE_URL });
  const table = `registers_${crypto.randomUUID().slice(0, 8)}`;
  await pool.query(
    `CREATE TABLE ${table} AS SELECT unnest('{x,y}'::text[]) AS key, NULL::int AS value`,
  );
  onTestFinished(() => pool.query(`DROP TABLE ${table}`).then(() => pool.end()));

  // A serialization failure rolls the transaction back. After other errors, it may have committed.
  const recorder = new HistoryRecorder({
    isDefiniteFailure: (error) => error instanceof pg.DatabaseError && error.code === "40001",
  });
  const transact = (name, key, value, reads) =>
    recorder.client(name).record(
      "txn",
      [
        ["r", "x", null],
        ["r", "y", null],
        ["w", key, value],
      ],
      async () => {
        const read = Promise.withResolvers();
        reads.push(read.promise);
        const db = await pool.connect();
        try {
          await db.query(`BEGIN ISOLATION LEVEL ${level}`);
          const { rows } = await db
            .query(`SELECT value FROM ${table} ORDER BY key`)
            .finally(read.resolve);
          await Promise.all(reads);
          await db.query(`UPDATE ${table} SET value = $1 WHERE key = $2`, [value, key]);
          await db.query("COMMIT");
          return [
            ["r", "x", rows[0].value],
            ["r", "y", rows[1].value],
            ["w", key, value],
          ];
        } finally {
          await db.query("ROLLBACK").finally(() => db.release());
        }
      },
    );

  // Writing the same row invites a lost update, and writing different rows invites write skew.
  for (const [round, key] of ["x", "y", "x", "y"].entries()) {
    const reads = [];
    await Promise.allSettled([
      transact("a", "x", 2 * round, reads),
      transact("b", key, 2 * round + 1, reads),
    ]);
  }

  const { isolationLevel, explanation } = checkHistory(recorder.history, { model: "rw-register" });
  expect(isolationLevel, explanation).toMatch(provided);
});
