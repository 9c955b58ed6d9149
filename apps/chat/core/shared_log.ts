/**
 * Chat event log replicated through a mesh map.
 *
 * @module
 */
import type { MeshMap } from "../../../robots/mesh/collections/mesh_map.ts";
import { type ChatEvent, eventKey, readEvent } from "./event.ts";
import { validateText, validateName } from "./text_rules.ts";

/**
 * Replicated map of events. It is keyed by `eventKey` so that events republished from disk are
 * deduplicated.
 */
type Events = Pick<MeshMap<ChatEvent>, "entries" | "has" | "onChange" | "set">;

export class SharedLog {
  readonly #events: Events;
  readonly #verify: (event: ChatEvent) => boolean;
  readonly #known = new Set<string>();
  #listener: (event: ChatEvent) => void = () => {};

  /** @param verify Checks an event's signature. Events that fail are ignored. */
  constructor(events: Events, verify: (event: ChatEvent) => boolean) {
    this.#events = events;
    this.#verify = verify;
  }

  /** Calls `listener` once for each existing and future event. */
  subscribe(listener: (event: ChatEvent) => void): void {
    this.#listener = listener;
    this.#events.onChange(({ key, value }) => this.#read(key, value));
    for (const [key, value] of this.#events.entries()) this.#read(key, value);
  }

  /**
   * Delivers an event locally and replicates it to peers. The event was either created on this node
   * or loaded from storage.
   */
  append(event: ChatEvent): void {
    this.deliver(event);
    const key = eventKey(event);
    if (!this.#events.has(key)) this.#events.set(key, event);
  }

  /**
   * Delivers an event without verifying or publishing it. Use only for trusted sources such as the
   * local disk.
   */
  deliver(event: ChatEvent): void {
    const key = eventKey(event);
    if (this.#known.has(key)) return;
    this.#known.add(key);
    this.#listener(event);
  }

  #read(key: string, value: unknown): void {
    // Skip known events, because signature verification is slow.
    if (this.#known.has(key)) return;
    const event = readEvent(value);
    if (event === undefined || eventKey(event) !== key || !hasValidText(event)) return;
    if (this.#verify(event)) this.deliver(event);
  }
}

/** Validates text on receipt, since the author's client may have skipped validation. */
function hasValidText(event: ChatEvent): boolean {
  if (event.kind === "left") return true;
  const error = "text" in event ? validateText(event.text) : validateName(event.name);
  return error === undefined;
}
