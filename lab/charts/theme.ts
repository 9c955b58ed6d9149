/**
 * Colors of the charts of experiments and of the documentation, for light and dark color schemes.
 *
 * @module
 */

export const LIGHT_PALETTE: readonly string[] =
  "#bc4c00 #0969da #1a7f37 #8250df #bf3989 #9a6700 #57606a #cf222e".split(" ");
export const DARK_PALETTE: readonly string[] =
  "#f0883e #58a6ff #3fb950 #bc8cff #f778ba #d29922 #8b949e #ff7b72".split(" ");

/** Style sheet of a figure. It has no CSS variables, which many SVG editors do not support. */
export const FIGURE_STYLE: string = `.figure text{font-size:12px}.figure .heading text{font-size:15px}
${themeCss("#1a1f26", "#ffffff", LIGHT_PALETTE)}
@media(prefers-color-scheme:dark){${themeCss("#e8ecf1", "#12161b", DARK_PALETTE)}}`;

function themeCss(text: string, background: string, palette: readonly string[]): string {
  const series = palette.map((color, i) => `.color-${i}{color:${color}}`).join("");
  const halo = `.label{stroke:${background};stroke-width:3px;paint-order:stroke}`;
  return `.figure{color:${text}}.background,.partial{fill:${background}}${halo}${series}`;
}
