/**
 * Marks the playback position with a vertical line on each time chart.
 *
 * @module
 */
import type { Playhead } from "./playhead.ts";
import { LEFT_MARGIN } from "./stage.ts";
import type { View } from "./view.ts";

/**
 * Keeps each chart's crosshair at the playback position. Crosshairs are separate DOM elements, so
 * they can move without a canvas redraw.
 */
export function followPlayhead(view: View, playhead: Playhead): void {
  const lines = [...document.querySelectorAll<HTMLElement>(".crosshair")];
  const position = (line: HTMLElement): void => {
    const { atS } = playhead;
    const fraction = (atS - view.fromS) / view.widthS;
    line.hidden = atS < view.fromS || atS > view.toS;
    // Use calc(), because reading the element's width would force a reflow in every frame.
    line.style.left = `calc(${LEFT_MARGIN}px + ${fraction.toFixed(5)} * (100% - ${LEFT_MARGIN}px))`;
  };
  const positionAll = (): void => {
    for (const line of lines) position(line);
  };
  playhead.onChange(() => {
    const { atS, isPlaying } = playhead;
    // When the playhead leaves the view, scroll it to the left edge.
    if (isPlaying && (atS < view.fromS || atS > view.toS)) view.show(atS, atS + view.widthS);
    positionAll();
  });
  view.onChange(positionAll);
  positionAll();
}
