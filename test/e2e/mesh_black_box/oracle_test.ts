/** Tests that the black-box oracle detects each kind of violation. */
import { expect, test } from "vitest";

import { Oracle, type State } from "./oracle.ts";

const VALID: State = { map: { 1: 1 }, sums: { 0: 0o011 }, log: [0, 1] };

test.each<[Partial<State>, string[]]>([
  [{}, []],
  [{ map: { 1: 1, 2: 2 }, sums: { 0: 0o111 }, log: [0, 1, 2] }, []],
  [{ map: {} }, ["key 1 was lost"]],
  [{ map: { 0: 0, 1: 1 } }, ["key 0 was resurrected"]],
  [{ sums: { 0: 0o020 } }, ["increment 0 was applied 0 times", "increment 1 was applied 2 times"]],
  [{ log: [0, 2, 2] }, ["append 1 was applied 0 times", "append 2 was applied 2 times"]],
])("after two flushed operations and an unflushed one, %j yields %j", (changes, violations) => {
  const oracle = new Oracle();
  oracle.acknowledge(oracle.begin(), false);
  oracle.acknowledge(oracle.begin(0), true);
  oracle.begin();
  expect([...oracle.findViolations({ ...VALID, ...changes })]).toEqual(violations);
});
