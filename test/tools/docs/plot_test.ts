/**
 * Tests SVG chart rendering: point positions, labels and color schemes.
 *
 * @module
 */
import { expect, test } from "vitest";
import { type Chart, type Panel, plotSvg } from "../../../tools/docs/plot.ts";

const PANEL: Panel = {
  title: "a < b",
  x: { label: "robots", min: 10, max: 1000, ticks: [10, 100, 1000], scale: "log" },
  y: { label: "rounds", min: 0, max: 20, ticks: [0, 10, 20] },
  series: [
    {
      color: 1,
      style: "line",
      points: [
        [10, 0],
        [100, 10],
        [1000, 20],
      ],
    },
    { color: 2, style: "dots", points: [[100, 20]] },
    { color: 0, style: "rings", points: [[10, 10]] },
  ],
};

const CHART: Chart = {
  title: 'what "it" shows',
  colors: ["one", "two"],
  styles: [
    ["dashed", "guessed"],
    ["dots", "measured"],
  ],
  panels: [PANEL, { ...PANEL, title: "second" }],
};

test("positions points correctly on linear and logarithmic scales", () => {
  const svg = plotSvg(CHART);
  // The plot area spans x = 56 to 366 and y = 254 (bottom) to 34 (top).
  expect(svg).toMatch(/class="line-1"[^>]*><path d="M56,254L211,144L366,34"/);
  expect(svg).toMatch(/class="dots-2"[^>]*><circle r="3.5" cy="34" cx="211"/);
  expect(svg).toMatch(/class="rings-0"[^>]*><circle r="4" cy="144" cx="56"/);
});

test("labels axes, ticks, panels and legend entries", () => {
  const svg = plotSvg(CHART);
  for (const text of [
    "robots",
    "rounds",
    "a &lt; b",
    "second",
    "one",
    "two",
    "guessed",
    "measured",
  ]) {
    expect(svg).toContain(`>${text}</text>`);
  }
  expect(svg).toMatch(/translate\(211,254\)[^>]*>100<\/text>/);
  expect(svg).toMatch(/translate\(56,144\)[^>]*>10<\/text>/);
  expect(svg).toContain('aria-label="what &quot;it&quot; shows"');
});

test("supports light and dark themes and loads no external resources", () => {
  const svg = plotSvg(CHART);
  const [light, dark] = svg.split("@media(prefers-color-scheme:dark)");
  for (const rule of [
    "svg{color:#",
    '.page,[class^="rings"]{fill:#',
    '-0"]{color:#',
    '-1"]{color:#',
    '-2"]{color:#',
  ]) {
    expect(light).toContain(rule);
    expect(dark).toContain(rule);
  }
  expect(svg).not.toMatch(/<script|@import|url\(|https?:\/\/(?!www\.w3\.org)/);
});

test("produces balanced tags and finite coordinates", () => {
  const svg = plotSvg(CHART);
  const open: string[] = [];
  for (const [, slash, name, end] of svg.matchAll(/<(\/?)([a-z]+)[^>]*?(\/?)>/g)) {
    if (slash === "/") expect(open.pop()).toBe(name);
    else if (end !== "/") open.push(name!);
  }
  expect(open).toEqual([]);
  expect(svg).not.toMatch(/NaN|undefined|Infinity/);
});
