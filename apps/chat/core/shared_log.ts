/**
 * The events of a chat as a mesh shares them.
 *
 * @module
 */
import type { MeshMap } from "../../../robots/mesh/collections.ts";
import { type ChatEvent, eventKey, readEvent } from "./event.ts";
import { refusalOf, refusalOfName } from "./text_rules.ts";

/** By its key each event is there once, also when it returns from somebody's disk. */
type Events = Pick<MeshMap<ChatEvent>, "entries" | "has" | "onChange" | "set">;

export class SharedLog {
  readonly #events: Events;
  readonly #isGenuine: (event: ChatEvent) => boolean;
  readonly #known = new Set<string>();
  #listener: (event: ChatEvent) => void = () => {};

  /** @param isGenuine Whether it is from its author. Others are ignored. */
  constructor(events: Events, isGenuine: (event: ChatEvent) => boolean) {
    this.#events = events;
    this.#isGenuine = isGenuine;
  }

  /** Calls `listener` once with each event that is here, and that comes. */
  follow(listener: (event: ChatEvent) => void): void {
    this.#listener = listener;
    this.#events.onChange(({ key, value }) => this.#read(key, value));
    for (const [key, value] of this.#events.entries()) this.#read(key, value);
  }

  /** Shares an event of this participant, or one that it has kept. */
  append(event: ChatEvent): void {
    this.recall(event);
    const key = eventKey(event);
    if (!this.#events.has(key)) this.#events.set(key, event);
  }

  /** Takes an event from this participant's own disk, which needs no proof. */
  recall(event: ChatEvent): void {
    const key = eventKey(event);
    if (this.#known.has(key)) return;
    this.#known.add(key);
    this.#listener(event);
  }

  #read(key: string, value: unknown): void {
    // To prove an event is slow.
    if (this.#known.has(key)) return;
    const event = readEvent(value);
    if (event === undefined || eventKey(event) !== key || !followsRules(event)) return;
    if (this.#isGenuine(event)) this.recall(event);
  }
}

/** Its author may have a program that refuses nothing. */
function followsRules(event: ChatEvent): boolean {
  if (event.kind === "left") return true;
  const refusal = "text" in event ? refusalOf(event.text) : refusalOfName(event.name);
  return refusal === undefined;
}
