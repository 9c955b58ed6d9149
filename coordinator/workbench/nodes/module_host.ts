/**
 * Runs nodes from a module, in virtual time. A restarted node begins with fresh state if the program keeps
 * its state inside its function.
 *
 * @module
 */
import { seededRandom } from "../../../robots/engine/random.ts";
import { MemoryDisk } from "../../../robots/storage/disk.ts";
import { parseJson, stringifyJson } from "../../../robots/engine/json.ts";
import { LivingNode } from "../../../robots/node/living_node.ts";
import type { Message } from "../../../robots/node/message.ts";
import type { NodeProgram } from "../../../robots/node/node.ts";
import { type Clock, NS_PER_MS } from "../clock/clock.ts";
import type { Envelope } from "../network/envelope.ts";
import { currentRun } from "../../simulator/world/forbid_nondeterminism.ts";
import type { NodeHost, HostEvents, HostMaker } from "./node_host.ts";

/** What a node wrote for people, kept for when it breaks. */
const LAST_LINES_MAX = 20;

export interface ModuleHostOptions {
  readonly program: NodeProgram;
  readonly clock: Clock;
  readonly seed: string;
  readonly args: readonly string[];
  /** Called with each line that a node logs. */
  readonly log?: (node: string, line: string) => void;
  /** Called with the name of a node before its code runs. */
  readonly acting?: (node: string) => void;
}

/** Things that happen to a node at one moment of virtual time. A busy one has some thousands. */
const AT_ONCE_MAX = 100_000;

/** Frames of our own code, which do not help the author of the program. */
const OWN_FRAMES =
  /^\s+at .*\/(robots\/(node|storage)|coordinator\/workbench|cli\/(workbench|glomers))\/[a-z_/]+\.[jt]s/;

interface Generation {
  readonly name: string;
  readonly node: LivingNode;
  readonly broke: (error: unknown) => void;
  isPaused: boolean;
  /** The moment of the last thing that happened, and how many have at that moment. */
  momentNs: number;
  atOnce: number;
  /** What happened to it while it was paused, in order. */
  held: (() => void)[];
}

export function moduleHost(options: ModuleHostOptions): HostMaker {
  return (events) => new ModuleHost(options, events);
}

class ModuleHost implements NodeHost {
  readonly #options: ModuleHostOptions;
  readonly #events: HostEvents;
  readonly #generations = new Map<string, Generation>();
  /** Lives of each node so far: each draws its own luck. */
  readonly #births = new Map<string, number>();
  /** What each node has written, in all its lives of this run. */
  readonly #disks = new Map<string, MemoryDisk>();
  /** The node whose code ran last: an unhandled rejection is attributed to it. */
  #acting: Generation | undefined;
  readonly #run = currentRun();

  constructor(options: ModuleHostOptions, events: HostEvents) {
    this.#options = options;
    this.#events = events;
    process.on("unhandledRejection", this.#uncaught);
  }

  /** Hears of every promise in the process: those of others are theirs. */
  readonly #uncaught = (error: unknown): void => {
    if (currentRun() === this.#run) this.#acting?.broke(error);
  };

  start(name: string): void {
    const { program, clock, seed, args } = this.#options;
    const birth = (this.#births.get(name) ?? 0) + 1;
    this.#births.set(name, birth);
    const lastLines: string[] = [];
    const log = (text: string): void => {
      for (const line of text.split("\n")) {
        if (lastLines.push(line) > LAST_LINES_MAX) lastLines.shift();
        this.#options.log?.(name, line);
      }
    };
    const broke = (error: unknown): void => {
      if (this.#generations.get(name) !== generation) return;
      this.#generations.delete(name);
      node.end();
      log(stackOf(error));
      const how = `its program broke: ${error instanceof Error ? error.message : String(error)}`;
      this.#events.crashed({ node: name, atNs: clock.nowNs(), how, lastLines });
    };
    const disk = this.#disks.get(name) ?? new MemoryDisk();
    this.#disks.set(name, disk);
    let sent = 0;
    const node = new LivingNode(program, {
      args,
      disk,
      nowMs: () => this.#events.clockMs(name),
      random: seededRandom(`${seed}:${name}:${birth}`),
      after: (delayMs, action) =>
        clock.at(clock.nowNs() + delayMs * NS_PER_MS, () => this.#happen(generation, action)),
      send: (message) => {
        sent += 1;
        // Serialized as by a real node: later changes of the object have no effect.
        const line = stringifyJson(message);
        const reason = this.#events.send(parseJson(line) as Message, line);
        if (reason === undefined) return;
        this.#events.badOutput({ node: name, atNs: clock.nowNs(), line: sent, text: line, reason });
      },
      log,
      broke,
    });
    const generation: Generation = {
      name,
      node,
      broke,
      isPaused: false,
      momentNs: 0,
      atOnce: 0,
      held: [],
    };
    this.#generations.set(name, generation);
  }

  deliver(name: string, envelope: Envelope): void {
    const generation = this.#generations.get(name);
    if (generation === undefined) return;
    // Each receiver gets its own copy, which it may change.
    const { src, dest, body, line = stringifyJson({ src, dest, body }) } = envelope;
    this.#happen(generation, () => generation.node.receive(parseJson(line) as Message));
  }

  kill(name: string): Promise<void> {
    this.#generations.get(name)?.node.end();
    this.#generations.delete(name);
    return Promise.resolve();
  }

  forget(name: string): void {
    this.#disks.delete(name);
  }

  pause(name: string): void {
    const generation = this.#generations.get(name);
    if (generation !== undefined) generation.isPaused = true;
  }

  resume(name: string): void {
    const generation = this.#generations.get(name);
    if (generation === undefined) return;
    generation.isPaused = false;
    const { held } = generation;
    generation.held = [];
    for (const action of held) this.#happen(generation, action);
  }

  stop(): Promise<void> {
    for (const { node } of this.#generations.values()) node.end();
    this.#generations.clear();
    process.off("unhandledRejection", this.#uncaught);
    return Promise.resolve();
  }

  #happen(generation: Generation, action: () => void): void {
    if (generation.isPaused) {
      generation.held.push(action);
      return;
    }
    if (this.#standsStill(generation)) return;
    this.#acting = generation;
    this.#options.acting?.(generation.name);
    action();
  }

  /** Whether so much has happened to it at this moment that time would never go on. */
  #standsStill(generation: Generation): boolean {
    const nowNs = this.#options.clock.nowNs();
    if (nowNs !== generation.momentNs) {
      generation.momentNs = nowNs;
      generation.atOnce = 0;
    }
    generation.atOnce += 1;
    if (generation.atOnce <= AT_ONCE_MAX) return false;
    const what = `it lets no time pass: ${AT_ONCE_MAX} messages and timers at the same moment`;
    generation.broke(new StandStill(what));
    return true;
  }
}

/** Thrown by nobody: where it was noticed says nothing. */
class StandStill extends Error {
  override readonly name = "StandStill";
  override readonly stack = "";
}

/** An error and where in the program it came from. */
function stackOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  const lines = (error.stack || error.message).split("\n");
  return lines.filter((line) => !OWN_FRAMES.test(line)).join("\n");
}
