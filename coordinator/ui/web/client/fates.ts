/**
 * What may happen to a message.
 *
 * @module
 */

/** Positions are what blocks carry. From `loss` on they are losses, by reason. */
export const FATES = [
  "sent",
  "received",
  "duplicated",
  "under way",
  "loss",
  "cut",
  "down",
  "gone",
  "refused",
] as const;

/** What happened to one copy of a message in the end; `under way` when the run ended before. */
export type Fate = (typeof FATES)[number];

export function isLost(fate: Fate): boolean {
  return FATES.indexOf(fate) >= FATES.indexOf("loss");
}

const IN_WORDS: Readonly<Record<Fate, string>> = {
  sent: "sent",
  received: "received",
  duplicated: "duplicated",
  loss: "lost by chance",
  cut: "lost in a cut",
  down: "lost because the receiver was down",
  gone: "lost because nobody has this name",
  refused: "refused by the receiver",
  "under way": "under way at the end",
};

export function inWords(fate: Fate): string {
  return IN_WORDS[fate];
}
