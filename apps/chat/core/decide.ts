/**
 * What participants want to do, and the events that come of it. Nothing else happens here: who calls it hands the
 * events on.
 *
 * @module
 */
import { type ChatEvent, type Heads, TIME_MS_MAX } from "./event.ts";
import { refusalOf, refusalOfName } from "./text_rules.ts";

export type Command =
  | { readonly kind: "join"; readonly name: string }
  | { readonly kind: "rename"; readonly name: string }
  | { readonly kind: "say"; readonly text: string }
  | { readonly kind: "leave" };

/** What the author of a command knows when it is given. */
export interface Situation {
  readonly author: string;
  /** Its last event, or 0. */
  readonly seq: number;
  /** Its name, as long as it takes part. */
  readonly name: string | undefined;
  readonly seen: Heads;
  /** The latest of all events that it has seen, or 0. */
  readonly latestMs: number;
  /** By the clock of the mesh. */
  readonly nowMs: number;
  readonly wallMs: number;
}

/** Events are not signed yet. */
export type Decision =
  | { readonly kind: "accepted"; readonly events: readonly ChatEvent[] }
  | { readonly kind: "refused"; readonly reason: string };

/**
 * @example
 * ```ts
 * import { decide } from "./decide.ts";
 * const situation = { author: "ann", seq: 1, name: "ann", seen: {}, latestMs: 5, nowMs: 3, wallMs: 3 };
 * const decision = decide({ kind: "say", text: "hello" }, situation);
 * console.log(decision.kind === "accepted" && decision.events[0]?.orderMs); // 6
 * ```
 */
export function decide(command: Command, situation: Situation): Decision {
  const { author, seq, name, seen, latestMs, nowMs, wallMs } = situation;
  const told = {
    author,
    seq: seq + 1,
    seen,
    orderMs: Math.max(Math.trunc(nowMs), latestMs + 1),
    wallMs: Math.min(Math.max(Math.trunc(wallMs), 0), TIME_MS_MAX),
    signature: "",
  };
  if (command.kind === "join") {
    const refusal = refusalOfName(command.name);
    if (name !== undefined) return refused(`you have joined already, as ${name}`);
    return refusal ? refused(refusal) : accepted({ kind: "joined", ...told, name: command.name });
  }
  if (name === undefined) return refused("join first");
  if (command.kind === "rename") {
    const refusal = refusalOfName(command.name);
    if (command.name === name) return refused(`your name is ${name} already`);
    return refusal ? refused(refusal) : accepted({ kind: "named", ...told, name: command.name });
  }
  if (command.kind === "leave") return accepted({ kind: "left", ...told });
  const refusal = refusalOf(command.text);
  return refusal ? refused(refusal) : accepted({ kind: "message", ...told, text: command.text });
}

function accepted(event: ChatEvent): Decision {
  return { kind: "accepted", events: [event] };
}

function refused(reason: string): Decision {
  return { kind: "refused", reason };
}
