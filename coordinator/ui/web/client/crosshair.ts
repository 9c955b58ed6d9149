/**
 * The moment of the player as a line through every picture over time.
 *
 * @module
 */
import type { Browser, PageElement } from "./dom.ts";
import type { Playhead } from "./playhead.ts";
import { LEFT } from "./stage.ts";
import type { View } from "./view.ts";

/** Lines are elements of their own: the pictures below need not be drawn again. */
export function followPlayhead(browser: Browser, view: View, playhead: Playhead): void {
  const lines = [...browser.document.querySelectorAll(".crosshair")];
  const place = (line: PageElement): void => {
    const { atS } = playhead;
    const share = (atS - view.fromS) / view.widthS;
    line.hidden = atS < view.fromS || atS > view.toS;
    // To ask for a width would have the browser lay out the page once more in each frame.
    line.style.left = `calc(${LEFT}px + ${share.toFixed(5)} * (100% - ${LEFT}px))`;
  };
  const placeAll = (): void => {
    for (const line of lines) place(line);
  };
  playhead.onChange(() => {
    const { atS, isPlaying } = playhead;
    // What is played stays in sight, page by page.
    if (isPlaying && (atS < view.fromS || atS > view.toS)) view.show(atS, atS + view.widthS);
    placeAll();
  });
  view.onChange(placeAll);
  placeAll();
}
