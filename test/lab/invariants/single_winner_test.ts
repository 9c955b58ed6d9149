/**
 * Tests the `single_winner` checker.
 *
 * @module
 */
import { describe, expect, test } from "vitest";
import type { ClaimResult } from "../../../lab/invariants/checker.ts";
import { SingleWinner } from "../../../lab/invariants/single_winner.ts";
import { FakeRobot, violationMessages, truth } from "./fixtures.ts";

const FILE = new Uint8Array();

/** Starts three robots and feeds the checker events such as `r1 done`, `r2 won` or `key-lost`. */
function checkEvents(...events: string[]): SingleWinner {
  const checker = new SingleWinner(truth());
  const robots = [0, 1, 2].map((index) => new FakeRobot(index));
  for (const robot of robots) checker.generationStarted(robot);
  for (const [i, step] of events.entries()) {
    const [subject = "", action] = step.split(" ");
    const robot = robots[Number(subject.slice(1)) - 1]!;
    if (subject === "key-lost") checker.storeForgot();
    else if (subject === "healed") checker.healed();
    else if (subject === "ended") checker.ended(robots, i);
    else if (action === "crashes") checker.generationEnded(robot);
    else if (action === "restarts") checker.generationStarted(robot);
    else if (action === "done") checker.done(robot);
    else if (action === "writes") checker.wrote(robot, FILE, i);
    else checker.claimed(robot, action as ClaimResult, i);
  }
  return checker;
}

const ALL_DONE = ["r1 done", "r2 done", "r3 done"];

describe("SingleWinner passes when", () => {
  test.each([
    [
      "one robot wins and writes the file",
      ["r1 done", "r1 won", "r1 writes", "r2 done", "r2 lost"],
    ],
    ["the winner repeats its claim", ["r1 done", "r1 won", "r1 won", "r1 writes", "r1 won"]],
    [
      "the winner crashes and resumes after restarting",
      ["r1 done", "r1 won", "r1 crashes", "r1 restarts", "r1 done", "r1 resumed", "r1 writes"],
    ],
    [
      "the winner writes the file, crashes and writes it again after restarting",
      [
        "r1 done",
        "r1 won",
        "r1 writes",
        "r1 crashes",
        "r1 restarts",
        "r1 done",
        "r1 resumed",
        "r1 writes",
      ],
    ],
    [
      "a second robot wins after the store loses the winner key",
      ["r1 done", "r1 won", "r1 writes", "key-lost", "r2 done", "r2 won", "r1 lost", "r2 writes"],
    ],
    [
      "the store loses the winner key while its reply to a robot is still in flight",
      ["r1 done", "r2 done", "key-lost", "r2 won", "r1 won", "r2 lost"],
    ],
    [
      "a robot's second request for the winner key may have been processed before the store lost the key",
      ["r1 done", "r1 won", "key-lost", "r2 done", "r2 won", "r1 won"],
    ],
    [
      "all robots are done and one has written the file",
      [...ALL_DONE, "r2 won", "r2 writes", "healed", "ended"],
    ],
    ["there is no file but one robot is not done", ["r1 done", "r2 done", "healed", "ended"]],
    [
      "no file has been written, but a restarted robot is not done yet",
      [...ALL_DONE, "r3 crashes", "r3 restarts", "healed", "ended"],
    ],
    ["there is no file but one robot is down", [...ALL_DONE, "r3 crashes", "healed", "ended"]],
    ["there is no file but faults have not ended", [...ALL_DONE, "ended"]],
  ])("%s", (_name, events) => {
    expect(violationMessages(checkEvents(...events))).toEqual([]);
  });
});

describe("SingleWinner fails when", () => {
  test.each([
    [
      "two robots win",
      ["r1 done", "r3 done", "r1 won", "r3 won"],
      "at most one robot may win unless the winner key is lost, but r1, r3 won",
    ],
    [
      "a robot resumes as the winner although another robot won",
      ["r1 done", "r3 done", "r1 won", "r3 resumed"],
      "at most one robot may win unless the winner key is lost, but r1, r3 won",
    ],
    [
      "two robots win after the store loses the winner key",
      ["r1 done", "r1 won", "key-lost", "r1 won", "r1 won", "r2 done", "r2 won"],
      "at most one robot may win unless the winner key is lost, but r1, r2 won",
    ],
    [
      "three robots win although the winner key was lost only once",
      [...ALL_DONE, "key-lost", "r1 won", "r2 won", "r3 won"],
      "at most 2 robots may win when the winner key is lost once, but r1, r2, r3 won",
    ],
    [
      "a robot writes the file without claiming the winner key",
      ["r2 done", "r2 writes"],
      "r2 wrote the file without holding the winner key",
    ],
    [
      "a robot writes the file after failing to claim the winner key",
      ["r1 done", "r2 done", "r1 won", "r2 lost", "r2 writes"],
      "r2 wrote the file without holding the winner key",
    ],
    [
      "a robot writes the file after losing the winner key to another robot",
      ["r1 done", "r1 won", "key-lost", "r1 lost", "r1 writes"],
      "r1 wrote the file without holding the winner key",
    ],
    [
      "a restarted robot writes the file without claiming the winner key again",
      ["r1 done", "r1 won", "r1 crashes", "r1 restarts", "r1 writes"],
      "r1 wrote the file without holding the winner key",
    ],
    [
      "a robot writes the file twice without restarting",
      ["r1 done", "r1 won", "r1 writes", "r1 writes"],
      "r1 wrote the file twice without restarting",
    ],
    [
      "all robots are done but none has written the file",
      [...ALL_DONE, "r1 won", "healed", "ended"],
      "every robot is done, but none wrote the file",
    ],
  ])("%s", (_name, events, line) => {
    const checker = checkEvents(...events);
    expect(violationMessages(checker)).toEqual([line]);
    expect(checker.violations[0]).toMatchObject({
      checker: "single_winner",
      atMs: events.length - 1,
    });
  });
});
