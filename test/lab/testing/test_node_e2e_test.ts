import { readdirSync } from "node:fs";
import { expect, test } from "vitest";
import { testNode } from "../../../lab/testing/mod.ts";
import { eventually } from "../../support/eventually.ts";
import { tempDirectory } from "../../support/hearsay.ts";

/** An echo node that creates a file named after its PID. A shell starts quickly even under load. */
const SCRIPT = String.raw`: > "$0/$$"
while read -r line; do
  echo "$line" | sed -E 's/"src"/"to"/; s/"dest"/"src"/; s/"to"/"dest"/; s/"msg_id"/"in_reply_to"/
    s/"type":"([a-z]+)"/"type":"\1_ok"/; s/,"node_id":"[^"]*"//; s/,"node_ids":[^]]*]//'
done
exec sleep 600`;

function expectExited(directory: string): void {
  const pids = readdirSync(directory).map(Number);
  expect(pids).toHaveLength(2);
  for (const pid of pids) expect(() => process.kill(pid, 0)).toThrow("ESRCH");
}

test("tests an executable and leaves no process behind", async () => {
  const directory = tempDirectory();
  const args = ["-c", SCRIPT, directory];
  const { valid, explanation } = await testNode("/bin/sh", {
    workload: "echo",
    nodeCount: 2,
    timeLimitMs: 3000,
    args,
  });
  expect(valid, explanation).toBe(true);
  expectExited(directory);
});

test("stops the processes and rejects when the signal is aborted", async () => {
  const directory = tempDirectory();
  const args = ["-c", SCRIPT, directory];
  const abort = new AbortController();
  const result = testNode("/bin/sh", {
    workload: "echo",
    nodeCount: 2,
    args,
    signal: abort.signal,
  });
  await eventually(() => readdirSync(directory).length === 2);
  abort.abort(new Error("timed out"));
  await expect(result).rejects.toThrow("timed out");
  expectExited(directory);
});
