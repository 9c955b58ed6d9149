/** Tests the checksum that shows whether each component of a split graph agrees. */
import { expect, test } from "vitest";

import { AgreementChecksum } from "../../../robots/process/agreement.ts";
import { Bitset } from "../../../robots/secret/bitset.ts";

test("is zero exactly if the survivors of each component know the same words", () => {
  const labels = Int32Array.of(0, 1, 0, 0, 1, 2, 0);
  const agreement = new AgreementChecksum({ count: 3, labels });
  const sets = [[], [0], [8]].map((words) => Bitset.fromArray(9, words)!);
  for (let state = 0; state < 3 ** labels.length; state++) {
    const known = Array.from(labels, (_, robot) => sets[Math.floor(state / 3 ** robot) % 3]!);
    const checksum = known.reduce((sum, words, robot) => sum ^ agreement.of(robot, words), 0);
    const agree = labels.every((label, robot) => known[robot] === known[labels.indexOf(label)]);
    expect(checksum === 0, `state ${state}`).toBe(agree);
  }
});
