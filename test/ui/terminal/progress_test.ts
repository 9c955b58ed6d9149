import { EventEmitter } from "node:events";
import { describe, expect, test } from "vitest";

import { ASCII, UNICODE } from "../../../ui/terminal/glyphs.ts";
import { progressLine, createProgressView } from "../../../ui/terminal/progress.ts";
import { Screen } from "../../../tools/screen.ts";

const PROGRESS = { done: 1500, total: 60_000, elapsedMs: 1000, noun: "seed" };

const ENV = { LANG: "C.UTF-8", TERM: "xterm" };

class FakeProcess extends EventEmitter {
  readonly pid = 7;
  kill(): void {}
}

function textOf(progress: Parameters<typeof progressLine>[0], glyphs = UNICODE): string {
  return progressLine(progress, glyphs)
    .map(({ text }) => text)
    .join("");
}

function setUp(columns = 100) {
  const screen = new Screen(columns, 5);
  let output = "";
  const stream = {
    columns,
    isTTY: true,
    write: (text: string) => {
      output += text;
      screen.write(text);
    },
  };
  const signals = new FakeProcess();
  return { screen, stream, signals, output: () => output };
}

describe("progressLine", () => {
  test("shows a bar, the count, the rate and the remaining time", () => {
    expect(textOf(PROGRESS)).toBe(
      " ▌░░░░░░░░░░░░░░░░░░░░░░░ 1,500 of 60,000 seeds · 1,500 seeds/s · 39 s left",
    );
    expect(textOf({ ...PROGRESS, note: "2 failures" }, ASCII)).toBe(
      " ------------------------ 1,500 of 60,000 seeds, 1,500 seeds/s, 39 s left, 2 failures",
    );
  });

  test("follows the time limit only if it will end the work first", () => {
    expect(textOf({ ...PROGRESS, durationMs: 2000 })).toBe(
      " ████████████░░░░░░░░░░░░ 1,500 seeds · 1,500 seeds/s · 1 s left",
    );
    expect(textOf({ ...PROGRESS, durationMs: 60_000 })).toBe(textOf(PROGRESS));
  });

  test("omits the ETA at the start and on completion", () => {
    expect(textOf({ ...PROGRESS, elapsedMs: 100 })).toMatch(/ 1,500 of 60,000 seeds$/);
    expect(textOf({ ...PROGRESS, done: 0 })).toMatch(/ 0 of 60,000 seeds$/);
    expect(textOf({ ...PROGRESS, done: 3, total: 3 })).toMatch(/█ 3 of 3 seeds · 3.0 seeds\/s$/);
  });
});

describe("createProgressView", () => {
  test("redraws in place, then erases the bar and restores the cursor on close", () => {
    const { screen, stream, signals, output } = setUp();
    const view = createProgressView(stream, ENV, signals);
    view.show(PROGRESS);
    view.show({ ...PROGRESS, done: 3000 });
    expect(screen.lines.filter((line) => line !== "")).toEqual([
      textOf({ ...PROGRESS, done: 3000 }),
    ]);
    expect(output()).toContain("\u001b[?25l");
    view.close();
    expect(screen.lines.join("")).toBe("");
    expect(output().endsWith("\u001b[?25h")).toBe(true);
    const before = output();
    view.close();
    expect(output().replace(before, "")).not.toContain("\u001b[?25h");
  });

  test("truncates the line on a narrow terminal", () => {
    const { screen, stream, signals } = setUp(40);
    createProgressView(stream, ENV, signals).show(PROGRESS);
    const [line, ...more] = screen.lines.filter((each) => each !== "");
    expect(line).toMatch(/^ ▌░+ 1,500.*…$/);
    expect(more).toEqual([]);
  });
});

test.for([
  [{ isTTY: false }, ENV],
  [{}, { ...ENV, CI: "1" }],
  [{}, { ...ENV, TERM: "dumb" }],
] as const)("writes no progress to a non-interactive stream (%j, %j)", ([stream, env]) => {
  const fixture = setUp();
  const view = createProgressView({ ...fixture.stream, ...stream }, env, fixture.signals);
  view.show(PROGRESS);
  view.close();
  expect(fixture.output()).toBe("");
});
