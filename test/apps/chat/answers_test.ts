/**
 * Goal: whoever pastes several lines sees why one of them was refused.
 */
import { expect, it } from "vitest";

import { Answers } from "../../../apps/chat/answers.ts";

it("keeps all answers to pasted lines until the next line that is typed", () => {
  const answers = new Answers();
  answers.add(["refused"], 5000);
  answers.add([], 5010);
  answers.add(["refused, too"], 5020);
  expect(answers.lines).toEqual(["refused", "refused, too"]);
  answers.add([], 7000);
  expect(answers.lines).toEqual([]);
});
