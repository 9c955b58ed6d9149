/**
 * Finds what was said, whatever its case and accents.
 *
 * @module
 */
import type { ChatEvent } from "./event.ts";
import { seenAs } from "./look_alikes.ts";

/** Whether `text` is a part of a message or a name. */
export function searchFor(text: string): (event: ChatEvent) => boolean {
  const wanted = seenAs(text);
  return (event) =>
    event.kind !== "left" && seenAs("text" in event ? event.text : event.name).includes(wanted);
}
