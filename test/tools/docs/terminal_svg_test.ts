/** Tests rendering of terminal frames as a script-free animated SVG. */
import { expect, test } from "vitest";
import { type TerminalFrame, terminalSvg } from "../../../tools/docs/terminal_svg.ts";
import { Screen } from "../../../tools/screen.ts";

const OPTIONS = { title: 'run "a" <b>', columns: 20, rows: 4 };

function frame(output: string, durationMs = 1000): TerminalFrame {
  const screen = new Screen(20, 4);
  screen.write(output);
  return { rows: screen.cells, durationMs };
}

test("shows the last frame when animation is unavailable", () => {
  const svg = terminalSvg([frame("same\r\nfirst"), frame("same\r\nlast")], OPTIONS);
  expect(svg).toMatch(/<g><text[^>]*>same</);
  expect(svg).toMatch(/<g class="s k0-1"><text[^>]*>first</);
  expect(svg).toContain(".k0-1{visibility:hidden;animation:");
  expect(svg).toMatch(/<g class="s k1-2"><text[^>]*>last</);
  expect(svg).toContain(".k1-2{animation:");
  expect(svg).not.toMatch(/<script|https?:\/\/(?!www\.w3\.org)/);
});

test("displays each animation frame for the specified duration", () => {
  const svg = terminalSvg([frame("a", 1000), frame("b", 2000), frame("c", 1000)], OPTIONS);
  expect(svg).toContain("@keyframes a0-1{0.00%{visibility:visible}25.00%,100%{visibility:hidden}}");
  expect(svg).toContain(
    "@keyframes a1-2{0%{visibility:hidden}25.00%{visibility:visible}75.00%,100%{visibility:hidden}}",
  );
  expect(svg).toContain(
    "@keyframes a2-3{0%{visibility:hidden}75.00%{visibility:visible}100%{visibility:visible}}",
  );
  expect(svg).toContain("4.0s step-end infinite");
});

test("escapes XML special characters", () => {
  const svg = terminalSvg([frame("a<b&c")], OPTIONS);
  expect(svg).toContain(">a&lt;b&amp;c<");
  expect(svg).toContain(">run &quot;a&quot; &lt;b&gt;<");
});

test("renders progress bars as colored rectangles and preserves bold text", () => {
  const svg = terminalSvg([frame("\u001b[36m██▌\u001b[39m░ \u001b[1mbold\u001b[22m")], OPTIONS);
  expect(svg).toContain('width="33.6" fill="#21262d"');
  expect(svg).toContain('width="21" fill="#39c5cf"');
  expect(svg).toMatch(/font-weight="600">bold</);
  expect(svg).not.toMatch(/[█▌░]/);
});
