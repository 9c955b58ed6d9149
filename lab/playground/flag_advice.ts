/**
 * Adapts the simulator's messages to a page, which has no command line.
 *
 * @module
 */

/** A flag in parentheses, an alternative that names a flag, and a clause that names one. */
const FLAG_ADVICE = [
  / \(--[a-z-]+\)/g,
  /, or [^;(]* --[a-z][^;(]*(?<! )/g,
  /; [^;(]* --[a-z][^;(]*(?<! )/g,
];

/**
 * Removes the advice about flags from a message of the form "fact; advice", and keeps the rest,
 * including a position such as "(swim.ts:12)". It works on text, because a draft that copies a
 * built-in protocol has that protocol's notes too.
 */
export function withoutFlagAdvice(message: string): string {
  return FLAG_ADVICE.reduce((text, pattern) => text.replaceAll(pattern, ""), message);
}
