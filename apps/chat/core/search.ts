/**
 * Case- and accent-insensitive search of chat events.
 *
 * @module
 */
import type { ChatEvent } from "./event.ts";
import { foldText } from "./confusables.ts";

/** Returns a predicate that matches events whose message or name contains `text`. */
export function searchFor(text: string): (event: ChatEvent) => boolean {
  const query = foldText(text);
  return (event) =>
    event.kind !== "left" && foldText("text" in event ? event.text : event.name).includes(query);
}
