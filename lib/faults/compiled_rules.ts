/**
 * Compiles message and partition rules, precomputing everything that is independent of the message.
 *
 * @module
 */
import type { KeyedRandom } from "../random.ts";
import type { ChangeRule } from "./changes.ts";
import { ruleKeys } from "./draws.ts";
import { type MessageOutcome, PASS, type MessageContext } from "./outcome.ts";
import { BurstLoss, Clog, PeriodicLoss, Throttle } from "./link_state.ts";
import {
  type PartitionRule,
  isMessageRule,
  isPartitionRule,
  type MessageRule,
  type Rule,
  type RuleOf,
  type Scope,
} from "./plan.ts";
import { type PartitionRoster, RandomPartition } from "./shapes.ts";
import { RobotRanges } from "../robot_list.ts";

/** Decides whether to drop a message. Used by rules that do not have a fixed drop rate. */
interface Dropper {
  drops(message: MessageContext): boolean;
}

/**
 * Computes how long a rule delays a message. The same delay applies to any duplicates of the
 * message.
 */
interface Delayer {
  delayMs(message: MessageContext): number;
}

/**
 * Describes what a rule does to messages. If `dropper`, `delayer` and `change` are all unset, the
 * rule drops messages at its configured rate.
 */
interface Action {
  readonly dropper?: Dropper;
  readonly delayer?: Delayer;
  readonly change?: ChangeRule;
  /**
   * Whether the rule keeps state across messages. A stateful rule is evaluated even outside its
   * time window, and even for messages that another rule has dropped.
   */
  readonly isStateful?: boolean;
}

/** A rule prepared for fast evaluation on each message. */
export class CompiledRule {
  readonly index: number;
  readonly ruleKey: number;
  /** Fraction of messages affected, from 0 to 1. */
  readonly rate: number;
  readonly afterMs: number;
  readonly untilMs: number;
  /** The outcome when this rule drops or rejects a message. */
  readonly outcome: MessageOutcome;
  readonly dropper: Dropper | undefined;
  readonly delayer: Delayer | undefined;
  readonly change: ChangeRule | undefined;
  readonly isStateful: boolean;
  /** Whether the rule has no sender, receiver or payload filter. */
  readonly isUnfiltered: boolean;
  readonly #from: RobotRanges | undefined;
  readonly #to: RobotRanges | undefined;
  readonly #carriesUpdate: boolean | undefined;

  constructor(index: number, ruleKey: number, rule: MessageRule | PartitionRule, action: Action) {
    const { from, to, carrying }: Scope = rule;
    this.index = index;
    this.ruleKey = ruleKey;
    this.rate = ("rate" in rule ? rule.rate : undefined) ?? 1;
    this.afterMs = rule.afterMs ?? 0;
    this.untilMs = rule.untilMs ?? Infinity;
    this.outcome = outcomeOf(rule, action, index);
    this.dropper = action.dropper;
    this.delayer = action.delayer;
    this.change = action.change;
    this.isStateful = action.isStateful ?? false;
    this.#from = from && new RobotRanges(from);
    this.#to = to && new RobotRanges(to);
    this.#carriesUpdate = carrying && carrying === "update";
    this.isUnfiltered = from === undefined && to === undefined && carrying === undefined;
  }

  /** Returns whether the message matches the rule's filters, ignoring the time window. */
  matches({ from, to, carriesUpdate }: MessageContext): boolean {
    if (this.#carriesUpdate !== undefined && this.#carriesUpdate !== carriesUpdate) return false;
    if (this.#from !== undefined && !this.#from.has(from)) return false;
    return this.#to === undefined || this.#to.has(to);
  }
}

/** Inputs shared by all rules of a plan. */
export interface CompileContext {
  readonly draws: KeyedRandom;
  /**
   * Random source for decisions that all robots must agree on. Yields the same values on every
   * robot.
   */
  readonly sharedDraws: KeyedRandom;
  /** Ordered list of all robots in the run. */
  readonly roster: PartitionRoster;
}

/** Compiles the message and partition rules, preserving plan order. */
export function compileRules(rules: readonly Rule[], context: CompileContext): CompiledRule[] {
  const keys = ruleKeys(rules);
  return rules.flatMap((rule, index) => {
    const ruleKey = keys[index]!;
    if (isMessageRule(rule)) {
      return [new CompiledRule(index, ruleKey, rule, messageAction(rule, ruleKey, context.draws))];
    }
    if (!isPartitionRule(rule)) return [];
    return [
      new CompiledRule(index, ruleKey, rule, { dropper: partitionDropper(rule, ruleKey, context) }),
    ];
  });
}

function outcomeOf(
  rule: MessageRule | PartitionRule,
  action: Action,
  index: number,
): MessageOutcome {
  if (rule.kind === "saturate") return { kind: "reject", rule: index };
  return action.change || action.delayer ? PASS : { kind: "drop", rule: index };
}

function messageAction(rule: MessageRule, ruleKey: number, draws: KeyedRandom): Action {
  switch (rule.kind) {
    case "loss":
    case "saturate":
      return {};
    case "burst-loss":
      return { dropper: new BurstLoss(rule, ruleKey, draws), isStateful: true };
    case "periodic-loss":
      return { dropper: new PeriodicLoss(rule), isStateful: true };
    case "oversize-loss":
      return {
        dropper: {
          drops: (message) => (message.sizeBytes ?? message.bytes().length) > rule.bytesMax,
        },
      };
    case "clog":
      return { delayer: new Clog(rule, ruleKey, draws) };
    case "throttle":
      return { delayer: new Throttle(rule), isStateful: true };
    default:
      return { change: rule };
  }
}

function partitionDropper(
  rule: PartitionRule,
  ruleKey: number,
  { sharedDraws, roster }: CompileContext,
): Dropper {
  switch (rule.kind) {
    case "partition":
      return new Groups(rule);
    case "cut":
      // Always drop. The rule's `from` and `to` filters have already been applied.
      return { drops: () => true };
    case "deaf": {
      const deaf = new RobotRanges(rule.robots);
      return { drops: ({ to }) => deaf.has(to) };
    }
    case "mute": {
      const mute = new RobotRanges(rule.robots);
      return { drops: ({ from }) => mute.has(from) };
    }
    default: {
      const among =
        rule.robots === undefined ? roster : { robots: new RobotRanges(new Set(rule.robots)) };
      const shape = new RandomPartition(rule, ruleKey, sharedDraws, among);
      return { drops: ({ from, to, sinceStartMs }) => shape.separates(from, to, sinceStartMs) };
    }
  }
}

/**
 * Drops messages between different groups of robots. Robots that are not listed in any group form
 * one additional group.
 */
class Groups {
  readonly #groups: readonly RobotRanges[];

  constructor({ groups }: RuleOf<"partition">) {
    this.#groups = groups.map((group) => new RobotRanges(group));
  }

  drops({ from, to }: MessageContext): boolean {
    // A mesh contacts a seed by its `host:port`, before it knows the seed's ID and thus its group.
    // The rule applies once the handshake has revealed that ID.
    return this.#groups.some((group) => group.has(from) !== group.has(to)) && !to.includes(":");
  }
}
