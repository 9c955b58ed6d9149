/**
 * Draws the thumbnails of the gallery. A scaled-down chart would be illegible, so a thumbnail has
 * only the means or curves, the values of real systems and the names of the axes.
 *
 * @module
 */
import type { Figure, FigureMark } from "../../lab/charts/figure.ts";
import { FIGURE_STYLE } from "../../lab/charts/theme.ts";
import { axisFraction } from "../../ui/web/axis.ts";
import { escapeXml } from "../../ui/web/html.ts";

// Lengths are in pixels.
const WIDTH = 224;
const HEIGHT = 140;
const MARGIN = 12;
const INSET = 8;
const TOP = 30;
const BOTTOM = 116;

/** Returns a figure's first panel as a small SVG file that follows the reader's color scheme. */
export function thumbnailSvg(figure: Figure): string {
  const size = `width="${WIDTH}" height="${HEIGHT}"`;
  const marks = figure.panels[0]!.marks.flatMap((mark) => {
    const shape = shapeOf(figure, mark);
    const color = mark.kind === "real" ? "" : ` class="color-${mark.color ?? 1}"`;
    return shape === undefined ? [] : `<g${color} stroke="currentColor">${shape}</g>`;
  });
  return `<svg xmlns="http://www.w3.org/2000/svg" class="figure" viewBox="0 0 ${WIDTH} ${HEIGHT}" ${size} font-family="system-ui, sans-serif">
<style>${FIGURE_STYLE}</style>
<rect class="background" ${size}/>
<path d="M${MARGIN} ${TOP - 4}V${BOTTOM}H${WIDTH - MARGIN}" fill="none" stroke="currentColor" opacity="0.3"/>
<g fill="currentColor" opacity="0.75">
<text x="${MARGIN - 4}" y="18">${labelOf(figure.y)}</text>
<text x="${WIDTH - MARGIN + 4}" y="${HEIGHT - 8}" text-anchor="end">${labelOf(figure.x)}</text>
</g>
${marks.join("\n")}
</svg>
`;
}

/** A thumbnail has no ticks, so only its label can show that an axis is logarithmic. */
function labelOf({ label, type }: Figure["x" | "y"]): string {
  return escapeXml(type === "log" ? `${label} (log)` : label);
}

function shapeOf({ x, y }: Figure, { kind, points }: FigureMark): string | undefined {
  const places = points.map((point) => {
    const left = MARGIN + INSET + axisFraction(x, point[0]) * (WIDTH - 2 * (MARGIN + INSET));
    const top = BOTTOM - axisFraction(y, point[1]) * (BOTTOM - TOP);
    return `${left.toFixed(1)} ${top.toFixed(1)}`;
  });
  const path = `M${places.join("L")}`;
  if (kind === "connector" || kind === "line")
    return `<path d="${path}" fill="none" stroke-width="2.5"/>`;
  if (kind === "real") {
    const squares = places.map((place) => `M${place}m-5-5h10v10h-10z`).join("");
    return `<path d="${squares}" fill="none" stroke-width="1.3"/>`;
  }
  if (kind !== "simulated") return undefined;
  // No line connects the categories, so each gets a bar.
  return x.type === "categorical"
    ? `<path d="${path}V${BOTTOM}" stroke-width="28" opacity="0.7"/>`
    : `<path d="${path}h0" stroke-width="7" stroke-linecap="round"/>`;
}
