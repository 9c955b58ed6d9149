/**
 * Hashes the steps of a deployment run and passes them to an optional recorder.
 *
 * @module
 */
import { hash32 } from "../../../lib/random.ts";
import type { MessageOutcome } from "../../../lib/faults/outcome.ts";
import type { Datagram, NetworkObserver } from "../../../workbench/cluster/simulated_network.ts";
import type { MessageStep, Recorder, SimulationStep } from "../../../lab/simulator/step.ts";
import { TraceHash } from "../../../lib/simulation/trace_hash.ts";
import type { LifecycleEvent } from "./workload.ts";
import { robotName } from "../../../lib/ids.ts";

/** A step of any kind, without its timestamp. */
type UntimedStep<Step = SimulationStep> = Step extends unknown ? Omit<Step, "atMs"> : never;

const DESCRIPTIONS = {
  retired: "is retired permanently",
  suspended: "is suspended with its machine",
  "link-down": "loses its network link",
  "link-up": "has a network link again",
  "disk-filled": "runs out of disk space",
  "disk-freed": "has disk space again",
  "backed-up": "is backed up",
  "power-lost": "loses power while it is down",
  "bit-flipped": "has a bit flipped on its disk",
  "disk-discarded": "sets its corrupt directory aside",
};

export class RunTrace implements NetworkObserver {
  readonly #hash = new TraceHash();
  readonly #nowMs: () => number;
  readonly #recorder: Recorder | undefined;

  constructor(nowMs: () => number, recorder: Recorder | undefined) {
    this.#nowMs = nowMs;
    this.#recorder = recorder;
  }

  get hash(): string {
    return this.#hash.text;
  }

  add(step: UntimedStep): void {
    // The wording of a violation includes source locations, which must not affect the hash.
    const content = step.kind === "violated" ? step.checker : JSON.stringify(step);
    this.#hash.add(this.#nowMs() * 1000, hash32(content), 0);
    this.#record(step);
  }

  onEvent(event: LifecycleEvent): void {
    this.add(stepOf(event));
  }

  onSend(datagram: Datagram, outcome: MessageOutcome): void {
    const { from, to, bytes } = datagram;
    // The last byte is part of the checksum or authentication tag, so it stands for the content.
    this.#hash.add(this.#nowMs() * 1000, hash32(from, hash32(to, bytes.at(-1))), bytes.length);
    if (this.#recorder === undefined) return;
    const message = messageOf(datagram);
    this.#record({ kind: "sent", ...message });
    if (outcome.kind === "deliver") {
      for (const firing of outcome.firings)
        this.#record({ kind: "altered", ...message, ...firing });
    } else if (outcome.kind !== "pass") {
      this.#record({ kind: "lost", ...message, rule: outcome.rule });
    }
  }

  onReceive(datagram: Datagram): void {
    if (this.#recorder === undefined) return;
    const message = messageOf(datagram);
    this.#record({ kind: "received", ...message, robot: message.peer, peer: message.robot });
  }

  #record(step: UntimedStep): void {
    this.#recorder?.({ atMs: this.#nowMs(), ...step });
  }
}

function stepOf(event: LifecycleEvent): UntimedStep {
  const robot = event.node;
  if ("isErased" in event) return { kind: "noted", robot, text: "loses its directory" };
  switch (event.kind) {
    case "exited":
      if (event.cause === "closed") return { kind: "stopped", robot };
      return { kind: "generation-ended", robot, reason: event.cause };
    case "paused":
    case "resumed":
      return { kind: event.kind, robot };
    case "clock-set":
      return { kind: "noted", robot, text: `has a clock skew of ${event.skewMs} ms` };
    case "restored":
      return {
        kind: "noted",
        robot,
        text: `is restored from the backup of ${robotName(event.from)}`,
      };
    default:
      return { kind: "noted", robot, text: DESCRIPTIONS[event.kind] };
  }
}

function messageOf({ id, from, to, bytes }: Datagram): MessageStep {
  const content = { type: "datagram", bytes: bytes.length };
  return { robot: indexOf(from), peer: indexOf(to), messageId: `d${id}`, content };
}

/** Inverts `robotName`. */
function indexOf(name: string): number {
  return Number(name.slice(1)) - 1;
}
