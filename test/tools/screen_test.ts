/**
 * Tests that `Screen` detects wrapped lines and unexpected control sequences, since other tests
 * rely on it to do so.
 */
import { expect, test } from "vitest";

import { Screen } from "../../tools/screen.ts";

test("keeps its count of wrapped lines after the screen is cleared", () => {
  const screen = new Screen(4, 3);
  screen.write("abcd\r\nabcde\r\n");
  screen.clear();
  expect(screen.wraps).toBe(1);
});

test("reports unexpected control sequences", () => {
  const screen = new Screen(4, 3);
  screen.write("\u001b[31ma\u001b[K\r\n\u001b[2J\u0007");
  expect(screen.unknown).toEqual(["\u001b[2J", "\u0007"]);
});
