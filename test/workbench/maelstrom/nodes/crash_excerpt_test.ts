/** Tests that a crash report shows the error, wherever a language prints it. */
import { expect, test } from "vitest";
import { CrashExcerpt } from "../../../../workbench/maelstrom/nodes/crash_excerpt.ts";

function excerptOf(log: string): string[] {
  const excerpt = new CrashExcerpt();
  for (const line of log.split("\n")) excerpt.push(line);
  return excerpt.lines();
}

const FRAMES = "    at handle (/src/node.js:3:9)\n".repeat(2000);
const JAVA_FRAMES = "\tat Node.handle(Node.java:7)\n".repeat(1024);
const GOROUTINES = "goroutine 7 [select]:\nmain.retry()\n\t/src/main.go:9 +0x1d\n\n".repeat(5000);
const RUST_FRAMES = "   2: node::main\n             at ./src/main.rs:2:5\n".repeat(40);
const PYTHON_FRAMES = '  File "/src/node.py", line 3, in handle\n    handle()\n'.repeat(40);

test.each([
  ["Node.js", `TypeError: the cause\n${FRAMES}\nNode.js v24.0.0`],
  ["Node.js with a code", `Error [ERR_MODULE_NOT_FOUND]: the cause\n${FRAMES}`],
  ["Node.js with a custom class", `Conflict: the cause\n${FRAMES}`],
  ["Node.js in color", `\u001b[31mError: the cause\u001b[39m\nRequire stack:\n- /a.js\n${FRAMES}`],
  ["a Go panic", `panic: the cause\n\n${GOROUTINES}exit status 2`],
  ["a fatal error in Go", `fatal error: the cause\n\n${GOROUTINES}`],
  ["Python", `Traceback (most recent call last):\n${PYTHON_FRAMES}KeyError: the cause`],
  ["Python with other threads", `${PYTHON_FRAMES}KeyError: the cause\n${"sent\n".repeat(50)}`],
  [
    "Rust",
    `thread 'main' panicked at src/main.rs:2:5:\nthe cause\nstack backtrace:\n${RUST_FRAMES}`,
  ],
  ["Java", `Exception in thread "main" java.lang.IllegalStateException: the cause\n${JAVA_FRAMES}`],
  [
    "Java with a cause",
    `Exception in thread "main" a.B\n${JAVA_FRAMES}Caused by: a.C: the cause\n${JAVA_FRAMES}`,
  ],
])("shows the error of %s after a long log", (_, crash) => {
  const lines = excerptOf(`${`Error: handled\n${"received\n".repeat(9)}`.repeat(50)}${crash}`);
  expect(lines.join("\n")).toContain("the cause");
  expect(lines.length).toBeLessThanOrEqual(30);
});

test("says how many lines it leaves out", () => {
  expect(excerptOf(`started\npanic: x\n${"frame\n".repeat(116)}`).slice(0, 6)).toEqual([
    "panic: x",
    ...Array.from({ length: 4 }, () => "frame"),
    "… 100 more lines",
  ]);
});

const CHATTER = 'Received {n1 n0 {"type":"error","text":"cas failed"}}\n'.repeat(50);

function errorsOf(log: string): string[] {
  const excerpt = new CrashExcerpt();
  for (const line of `${CHATTER}${log}\n${CHATTER}`.split("\n")) excerpt.push(line);
  return excerpt.errorLines();
}

test.each([
  "2030/01/31 12:00:00 callback error: context deadline exceeded",
  "ERROR:root:no neighbors",
  '{"level":"error","msg":"no neighbors"}',
  'Traceback (most recent call last):\n  File "a.py", line 3, in gossip\n    q.get()\n_queue.Empty',
])("finds %j among logged messages", (error) => {
  expect(errorsOf(`${error}\n${error}`)).toEqual(error.split("\n"));
});

test("keeps the first plain error, and ignores fields that report none", () => {
  const log = `stats failed=0 err=<nil>\nERROR gossip died\n${"send failed\n".repeat(20)}`;
  expect(errorsOf(log)).toEqual(["ERROR gossip died", "send failed"]);
});

test("keeps an exception when many plain errors follow it", () => {
  const error = "a.rb:3:in 'gossip': undefined method (NoMethodError)";
  expect(errorsOf(`${error}\n${"error: timeout\n".repeat(20)}`)).toEqual([error, "error: timeout"]);
});
