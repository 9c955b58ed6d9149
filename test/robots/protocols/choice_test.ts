import { expect, test } from "vitest";

import {
  chooseProtocol,
  fixedLengthMs,
  hasWinner,
  hasWords,
} from "../../../robots/protocols/choice.ts";

const FLOOD = chooseProtocol("flood", {});
const OBSERVED = chooseProtocol("push-sum", { rounds: 30 });
const STREAM = { everyMs: 50, warmUpMs: 1000, coolDownMs: 500 };

test.for([
  { name: "a secret", run: { protocol: FLOOD }, expected: [true, true, undefined] },
  { name: "an observer", run: { protocol: OBSERVED }, expected: [false, false, 3000] },
  { name: "a stream", run: { protocol: FLOOD, stream: STREAM }, expected: [false, true, 1700] },
  {
    name: "an observer and a stream",
    run: { protocol: OBSERVED, stream: STREAM },
    expected: [false, true, 1700],
  },
])("tells whether a run with $name has a winner, words and a fixed length", ({ run, expected }) => {
  const simulated = { ...run, gossipMs: 100, words: 5 };
  const real = { ...run, gossipMs: 100, secret: { wordCount: 5 } };
  for (const each of [simulated, real])
    expect([hasWinner(each), hasWords(each), fixedLengthMs(each)]).toEqual(expected);
});
