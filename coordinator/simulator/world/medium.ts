/**
 * The network of a world: every message passes the fault plan, takes some time, and reaches an
 * inbox. Messages are encoded only where a fault changes bytes, or if the caller requires it.
 *
 * @module
 */
import { KeyedRandom } from "../../../robots/engine/random.ts";
import type { Message } from "../../../robots/engine/message.ts";
import type { ReplicaCodec } from "../../../robots/engine/replica.ts";
import type { MessageContext } from "../../../robots/faults/fate.ts";
import type { FaultInjector } from "../../../robots/faults/fault_injector.ts";
import { encodeMessage } from "../../../robots/runtime/envelope.ts";
import { EVENT, SOON_US } from "./events.ts";
import { InFlight } from "./in_flight.ts";
import type { Population } from "./population.ts";
import type { Scenario } from "./scenario.ts";
import { type TimingWheel, WHEEL_US_MAX } from "./timing_wheel.ts";
import type { SimulationObserver } from "./observer.ts";

/** Message numbers of one life: the lives of a robot must not share draws. */
const GENERATION_MESSAGES = 1 << 22;

/** Reused for every message, for the fault layer. */
type MutablePassage = { -readonly [K in keyof MessageContext]: MessageContext[K] };

export interface MediumOptions<Summary, Update> {
  readonly scenario: Scenario;
  readonly population: Pick<Population<Summary, Update, unknown>, "ids" | "keys" | "carriesWords">;
  readonly codec: ReplicaCodec<Summary, Update>;
  readonly wheel: TimingWheel;
  readonly injector: FaultInjector;
  readonly witness: Pick<
    SimulationObserver<Summary, Update, never>,
    "sent" | "lost" | "rejected" | "altered"
  >;
  readonly wire: boolean;
}

export class Medium<Summary, Update> {
  readonly inFlight = new InFlight<Summary, Update>();
  readonly #options: MediumOptions<Summary, Update>;
  readonly #latencies: KeyedRandom;
  readonly #latencyUs: number;
  readonly #jitterUs: number;
  readonly #passage: MutablePassage;
  #faulty: boolean;
  #message: Message<Summary, Update> | undefined;
  #messages = 0;
  #payloads = 0;
  #bytes = 0;

  constructor(options: MediumOptions<Summary, Update>) {
    const { scenario, injector } = options;
    this.#options = options;
    this.#latencies = new KeyedRandom(`${scenario.seed}:latencies`);
    this.#latencyUs = Math.max(Math.round(scenario.latencyMs * 1000), SOON_US);
    this.#jitterUs = Math.round(scenario.latencyJitterMs * 1000);
    this.#faulty = !injector.idle;
    this.#passage = {
      from: "",
      to: "",
      fromKey: 0,
      toKey: 0,
      seq: 0,
      sinceStartMs: 0,
      carriesUpdate: false,
      bytes: () => encodeMessage(this.#message!, this.#options.codec),
    };
  }

  /** Messages sent. */
  get messages(): number {
    return this.#messages;
  }

  /** Messages sent that carried words. */
  get payloads(): number {
    return this.#payloads;
  }

  /** Of all messages sent; 0 unless every one is encoded. */
  get bytes(): number {
    return this.#bytes;
  }

  /** From now on nothing goes wrong; what is under way keeps its fate. */
  heal(): void {
    this.#faulty = false;
  }

  /** Sends a copy of `message`. */
  send(from: number, to: number, message: Message<Summary, Update>, nowUs: number): void {
    const { population, witness, wire, codec } = this.#options;
    this.#messages += 1;
    const carriesWords = population.carriesWords?.(message) ?? message.update !== undefined;
    if (carriesWords) this.#payloads += 1;
    if (wire) this.#bytes += encodeMessage(message, codec).length;
    witness.sent(from, to, message);
    if (this.#faulty) this.#judge(from, to, message, nowUs);
    else this.#launch(from, to, to, message, 0, undefined, nowUs);
  }

  #judge(from: number, to: number, message: Message<Summary, Update>, nowUs: number): void {
    const { injector, population, witness } = this.#options;
    const passage = this.#passage;
    passage.from = population.ids[from]!;
    passage.to = population.ids[to]!;
    passage.fromKey = population.keys[from]!;
    passage.toKey = population.keys[to]!;
    passage.seq = sequence(message);
    passage.sinceStartMs = nowUs / 1000;
    passage.carriesUpdate = message.update !== undefined;
    this.#message = message;
    const fate = injector.judge(passage);
    switch (fate.kind) {
      case "pass":
        this.#launch(from, to, to, message, 0, undefined, nowUs);
        return;
      case "drop":
        witness.lost(from, to, message, fate.rule);
        return;
      case "reject":
        witness.rejected(from, to, message, fate.rule);
        return;
      case "deliver":
        for (const { rule, count } of fate.firings) {
          witness.altered(from, to, message, rule, count);
        }
        for (const [i, { delayMs, bytes, toSender }] of fate.copies.entries()) {
          this.#launch(from, to, toSender ? from : to, message, delayMs, bytes, nowUs, i);
        }
        return;
      default:
        fate satisfies never;
    }
  }

  /** @param copy Which of several copies it is: each takes its own time. */
  #launch(
    from: number,
    to: number,
    receiver: number,
    message: Message<Summary, Update>,
    delayMs: number,
    damaged: Uint8Array | undefined,
    nowUs: number,
    copy = 0,
  ): void {
    const { population, wheel, wire } = this.#options;
    let travelUs = this.#latencyUs;
    if (this.#jitterUs > 0) {
      const { keys } = population;
      this.#latencies.select(keys[from]!, keys[to], sequence(message), copy);
      travelUs += Math.floor(this.#latencies.next() * this.#jitterUs);
    }
    const atUs = nowUs + travelUs + Math.round(delayMs * 1000);
    // It would arrive after the end of the simulation.
    if (atUs > WHEEL_US_MAX) return;
    const bytes = damaged ?? (wire ? encodeMessage(message, this.#options.codec) : undefined);
    const slot = this.inFlight.put(from, receiver, message, bytes);
    wheel.schedule(atUs, EVENT.arrive, slot, 0);
  }
}

/** A number that no other message of its sender has. */
function sequence({ generation, seq }: Message<unknown, unknown>): number {
  return (seq + Math.imul(generation - 1, GENERATION_MESSAGES)) | 0;
}
