/**
 * A run as the player has it, whatever its source: facts first, then blocks of events in the order of their
 * times.
 *
 * @module
 */
import { type MessageBlock, Messages } from "./messages.ts";
import { type RobotBlock, Robots } from "./robots.ts";

/** What is known besides the events. Times are seconds since the start. */
export interface RunFacts {
  readonly endS: number;
  /** What was before is forgotten. @default 0 */
  readonly knownFromS?: number;
  readonly nodes: readonly string[];
  /** Those that nodes may ask, such as stores. */
  readonly services: readonly string[];
  readonly faults: readonly FaultFacts[];
  /** Between two ticks of a robot, where robots tick. */
  readonly roundS?: number;
  readonly gossip?: GossipFacts;
}

export interface FaultFacts {
  readonly kind: "cut" | "kill" | "pause";
  readonly fromS: number;
  readonly toS: number;
  readonly what: string;
  /** Who was down or stood still. */
  readonly nodes: readonly string[];
  /** Of a cut: who could reach each other. */
  readonly groups?: readonly (readonly string[])[];
}

export interface GossipFacts {
  /** How much there is to know. */
  readonly words: number;
  /** Messages of this type carry words. */
  readonly payload: string;
  /** What theory expects all robots to know, 0 to 1, at even steps of time. */
  readonly expected?: {
    readonly fromS: number;
    readonly stepS: number;
    readonly shares: readonly number[];
  };
}

export interface RunBlock {
  readonly messages: MessageBlock;
  readonly robots: RobotBlock;
}

export class Run {
  readonly facts: RunFacts;
  /** How far it has come; grows while a run is watched. */
  endS: number;
  readonly messages = new Messages();
  readonly robots: Robots;
  /** Places on the ring by number of a name; -1: none, as for clients. */
  readonly #places: number[] = [];

  constructor(facts: RunFacts) {
    this.facts = facts;
    this.endS = facts.endS;
    this.robots = new Robots(facts.nodes.length, facts.gossip?.words ?? 0, facts.knownFromS);
  }

  add({ messages, robots }: RunBlock): void {
    this.robots.add(robots);
    this.addMessages(messages);
  }

  addMessages(messages: MessageBlock): void {
    this.messages.add(messages);
    const { names } = this.messages;
    for (const name of names.slice(this.#places.length)) {
      this.#places.push(this.facts.nodes.indexOf(name));
    }
  }

  /** From which robot to which a message goes. */
  placesOf(message: number): readonly [from: number, to: number] {
    const { src, dest } = this.messages;
    return [this.#places[src[message]!]!, this.#places[dest[message]!]!];
  }
}

/** Whether a message carries what there is to know. */
export function carriesWords(
  { facts, messages }: Pick<Run, "facts" | "messages">,
  message: number,
): boolean {
  const { gossip } = facts;
  return gossip === undefined || messages.typeOf(message) === gossip.payload;
}
