/** Tests scrolling of the terminal transcript. */
import { expect, it } from "vitest";

import type { Row } from "../../../apps/chat/core/view.ts";
import { Viewport } from "../../../apps/chat/viewport.ts";
import { span } from "../../../ui/terminal/line.ts";

const HEADER = { author: "ann.1", seq: 1, seen: {}, orderMs: 1, wallMs: 1, signature: "" };

function rowOf(label: string): Row {
  return { kind: "event", label, isStable: true, event: { ...HEADER, kind: "left" } };
}

/** Scrolls a three-line screen on which each character of a label takes one line. */
function scroll(viewport: Viewport, rows: readonly Row[], pages: number): string {
  viewport.scroll(pages);
  const lines = viewport.layout(rows, 3, ({ label }) =>
    label.split("").map((text) => [span(text)]),
  );
  return lines.map((line) => line[0]!.text).join("");
}

it("pages through a row that is taller than the screen and stops at both ends", () => {
  const viewport = new Viewport();
  const rows = ["a", "bcdefg", "h"].map(rowOf);
  const screens = [0, -1, -1, -9, 1, 9].map((pages) => scroll(viewport, rows, pages));
  expect(screens).toEqual(["fgh", "def", "bcd", "abc", "cde", "fgh"]);
  expect(viewport.isScrolled).toBe(false);
});

it("keeps its position when rows arrive above and below", () => {
  const viewport = new Viewport();
  const rows = ["a", "b", "cd", "ef"].map(rowOf);
  expect(scroll(viewport, rows, -1)).toBe("bcd");
  const grown = [rowOf("x"), ...rows, rowOf("y")];
  expect(scroll(viewport, grown, 0)).toBe("bcd");
  viewport.scrollToEnd();
  expect(scroll(viewport, grown, 0)).toBe("efy");
  expect(scroll(viewport, [], -1)).toBe("");
});
