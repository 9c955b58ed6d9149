/**
 * Pure command handler: validates a chat command and returns the events for the caller to publish.
 *
 * @module
 */
import { type ChatEvent, type Heads, TIME_MS_MAX } from "./event.ts";
import { validateText, validateName } from "./text_rules.ts";

export type Command =
  | { readonly kind: "join"; readonly name: string }
  | { readonly kind: "rename"; readonly name: string }
  | { readonly kind: "say"; readonly text: string }
  | { readonly kind: "leave" };

/** The author's state when a command is issued. */
export interface AuthorState {
  readonly author: string;
  /** Sequence number of the author's last event, or 0 if there is none. */
  readonly seq: number;
  /** Current display name; `undefined` before joining and after leaving. */
  readonly name: string | undefined;
  readonly seen: Heads;
  /** Highest `orderMs` among the events that the author has seen, or 0 if there are none. */
  readonly latestMs: number;
  /** Current time on the mesh clock. */
  readonly nowMs: number;
  readonly wallMs: number;
}

/** Outcome of a command. Events returned by {@linkcode decide} are not yet signed. */
export type Decision =
  | { readonly kind: "accepted"; readonly events: readonly ChatEvent[] }
  | { readonly kind: "refused"; readonly reason: string };

/**
 * Validates a command and creates its events.
 *
 * @example
 * ```ts
 * import { decide } from "./decide.ts";
 * const state = { author: "ann", seq: 1, name: "ann", seen: {}, latestMs: 5, nowMs: 3, wallMs: 3 };
 * const decision = decide({ kind: "say", text: "hello" }, state);
 * console.log(decision.kind === "accepted" && decision.events[0]?.orderMs); // 6
 * ```
 */
export function decide(command: Command, state: AuthorState): Decision {
  const { author, seq, name, seen, latestMs, nowMs, wallMs } = state;
  const header = {
    author,
    seq: seq + 1,
    seen,
    // Any member can move the mesh clock, and peers would reject a timestamp that is out of range.
    orderMs: Math.min(Math.max(Math.trunc(nowMs), latestMs + 1), TIME_MS_MAX),
    wallMs: Math.min(Math.max(Math.trunc(wallMs), 0), TIME_MS_MAX),
    signature: "",
  };
  if (command.kind === "join") {
    const error = validateName(command.name);
    if (name !== undefined) return refuse(`already joined as ${name}`);
    return error ? refuse(error) : accept({ kind: "joined", ...header, name: command.name });
  }
  if (name === undefined) return refuse("join the chat first");
  if (command.kind === "rename") {
    const error = validateName(command.name);
    if (command.name === name) return refuse(`your name is already ${name}`);
    return error ? refuse(error) : accept({ kind: "named", ...header, name: command.name });
  }
  if (command.kind === "leave") return accept({ kind: "left", ...header });
  const error = validateText(command.text);
  return error ? refuse(error) : accept({ kind: "message", ...header, text: command.text });
}

function accept(event: ChatEvent): Decision {
  return { kind: "accepted", events: [event] };
}

function refuse(reason: string): Decision {
  return { kind: "refused", reason };
}
