/**
 * Keeps quoted right-to-left strings apart from the text around them. Otherwise, a browser shows a
 * list of Hebrew strings backward. Does not use the DOM.
 *
 * @module
 */

/** The blocks of Hebrew, Arabic and the other scripts that are written from right to left. */
export const RIGHT_TO_LEFT: RegExp =
  /[\u0590-\u08ff\ufb1d-\ufdff\ufe70-\ufefc\u{10800}-\u{10fff}\u{1e800}-\u{1efff}]/u;

/** Splits a text so that the parts at odd indexes are the contents of such JSON strings. */
export function splitAtRightToLeft(text: string): string[] {
  const parts: string[] = [];
  let end = 0;
  for (const { 1: content = "", index } of text.matchAll(/"((?:[^"\\]|\\.)*)"?/g)) {
    if (!RIGHT_TO_LEFT.test(content)) continue;
    parts.push(text.slice(end, index + 1), content);
    end = index + 1 + content.length;
  }
  return [...parts, text.slice(end)];
}
