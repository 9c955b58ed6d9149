import { expect, test } from "vitest";

import { describeExit, summarizeError } from "../../../coordinator/host/robot_child.ts";

test.for([
  [
    "a.js:1\n  throw e;\n  ^\n\nError: no\n    at a.js:1 {\n  code: 1\n}\n\nNode.js v22.0.0\n",
    "no",
  ],
  ["RangeError: deep\r\n    at a.js:1\r\n", "RangeError: deep"],
  ["FATAL ERROR: out of memory\n----- Native stack trace -----\n", "FATAL ERROR: out of memory"],
  ["^\nthrown text\n(Use `node --trace-uncaught ...`)\n\nNode.js v22.0.0\n", "thrown text"],
  ["x".repeat(1000), "x".repeat(300)],
  ["", ""],
] as const)("finds the error in a process's output (%#)", ([text, expected]) => {
  expect(summarizeError(text)).toBe(expected);
});

test.for([
  [{ code: 3 }, "exit code 3"],
  [{ code: 3, error: "no" }, "no"],
  [{ signal: "SIGKILL" }, "killed by SIGKILL"],
  [{ signal: "SIGKILL", wasFrozen: true }, "frozen"],
] as const)("describes the exit %j", ([exit, expected]) => {
  const defaults = { code: null, signal: null, uptimeMs: 0, wasFrozen: false, error: undefined };
  expect(describeExit({ ...defaults, ...exit })).toBe(expected);
});
