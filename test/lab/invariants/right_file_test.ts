/**
 * Tests the `right_file` checker.
 *
 * @module
 */
import { expect, test } from "vitest";
import { RightFile } from "../../../lab/invariants/right_file.ts";
import { FakeRobot, violationMessages, truth } from "./fixtures.ts";

const SECRET = "word0 word1 word2 word3 word4 word5 word6 word7 ";

function checkFile(text: string) {
  const checker = new RightFile(truth());
  const robot = new FakeRobot(2);
  checker.generationStarted(robot);
  checker.done(robot);
  checker.wrote(robot, new TextEncoder().encode(text), 6);
  return checker;
}

test("accepts a file whose contents match the secret", () => {
  expect(violationMessages(checkFile(SECRET))).toEqual([]);
});

test.each([
  ["", "the file ends in word 0, after 0 bytes"],
  [SECRET.slice(0, -1), "the file ends in word 7, after 47 bytes"],
  [`${SECRET}!`, "the file has 49 bytes instead of 48"],
  [SECRET.replace("word3", "woRd3"), "byte 20 of the file, in word 3, is wrong"],
  [SECRET.replace("word5 word6", "word6 word5"), "byte 34 of the file, in word 5, is wrong"],
])(
  "describes the mismatch with the secret when the output file contains %j",
  (text, difference) => {
    expect(checkFile(text).violations).toEqual([
      {
        checker: "right_file",
        atMs: 6,
        robot: 2,
        what: `r3 wrote a file that differs from the secret: ${difference}`,
      },
    ]);
  },
);

test("fails if a robot writes the output file before reporting 'done' in its current generation", () => {
  const checker = checkFile(SECRET);
  checker.generationStarted(new FakeRobot(2));
  checker.wrote(new FakeRobot(2), new TextEncoder().encode(SECRET), 8);
  expect(violationMessages(checker)).toEqual(["r3 wrote the file before reporting done"]);
});
