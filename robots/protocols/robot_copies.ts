/**
 * Makes `{ ...robot, send }` work. A plain spread would copy the current values of `nowMs`, `known` and
 * `neighbors`, and a wrapped protocol would never see them change. file_syntax.ts therefore rewrites
 * that expression as `__linkCopy({ ...__copySource(robot), send })`, and `Object.assign` likewise.
 *
 * @module
 */
import { quoteNumber } from "../../lib/format.ts";
import { samplePeers } from "../../lib/peer_sampling.ts";
import { shuffle } from "../../lib/random.ts";
import type { ProtocolRobot } from "./types.ts";

/** The key of the object from which a robot, or a copy of one, reads its changing members. */
export const SOURCE: unique symbol = Symbol("source");

type RobotCopy = { -readonly [Key in keyof ProtocolRobot]: ProtocolRobot[Key] } & {
  [SOURCE]: ProtocolRobot;
};

const LIVE_MEMBERS = ["nowMs", "known", "neighbors"] as const;

const FIXED_MEMBERS = [
  "id",
  "robotCount",
  "wordCount",
  "has",
  "batches",
  "random",
  "randomNeighbors",
  "send",
  "after",
  "persist",
  "restore",
] as const satisfies (keyof ProtocolRobot)[];

/** Takes the place of a live member in an unfinished copy, unless a later property overrides it. */
const PLACEHOLDER = Symbol("placeholder");

/** Every way of copying a robot reads this property, unless it has been rewritten. */
const GUARD = "liveMembers";

const GUARD_DESCRIPTOR: PropertyDescriptor = {
  enumerable: true,
  get() {
    throw new Error(
      "this copy of the robot would not follow nowMs, known and neighbors; write { ...robot } instead",
    );
  },
};

/** The setters of a copy. Each replaces a live member, or makes it follow the robot if given the placeholder. */
const LIVE_SETTERS = LIVE_MEMBERS.map((key) => {
  function get(this: RobotCopy): unknown {
    return this[SOURCE][key];
  }
  function set(this: RobotCopy, value: unknown): void {
    const isReplaced = value !== PLACEHOLDER;
    if (isReplaced) checkReplacement(key, value);
    // The setter stays, so that it checks later assignments too.
    Object.defineProperty(this, key, {
      get: isReplaced ? () => value : get,
      set,
      configurable: true,
    });
    if (isReplaced) followReplacement(this, key);
  }
  return [key, set] as const;
});

/** The base of a robot and its copies. `instanceof` is several times faster than finding a property. */
export abstract class CopyableRobot {
  toJSON(): never {
    throw new Error("cannot convert a robot to JSON; pick its properties, as in { id: robot.id }");
  }
}

/** Makes it an error to copy a robot in a way that file_syntax.ts does not rewrite. */
export function guardRobot(robot: object): void {
  Object.defineProperty(robot, GUARD, GUARD_DESCRIPTOR);
}

/** @throws Error if `count` is not a valid argument of `randomNeighbors`. */
export function checkNeighborCount(count: number): void {
  if (!Number.isInteger(count) || count < 0)
    throw new Error(`randomNeighbors needs a non-negative integer, got ${quoteNumber(count)}`);
}

/** Creates the two functions that the rewritten code of one file calls. */
export function createCopyFunctions() {
  // Most files never copy a robot, and their spreads should not be slower than before.
  let hasCopiedRobot = false;
  return {
    /** Returns the value whose properties a spread should copy, which differs only for a robot. */
    __copySource: (value: unknown): unknown => {
      if (!(value instanceof CopyableRobot)) return value;
      hasCopiedRobot = true;
      return standInFor(value as unknown as Record<string, unknown>);
    },
    /** Connects the result of a spread to the robot that it has copied, if any, and returns it. */
    __linkCopy: (copy: { [SOURCE]?: object }): object => {
      if (hasCopiedRobot && copy[SOURCE] !== undefined) connect(copy as RobotCopy);
      return copy;
    },
  };
}

function standInFor(robot: Record<PropertyKey, unknown>): object {
  const standIn: typeof robot = {};
  for (const key of LIVE_MEMBERS) standIn[key] = PLACEHOLDER;
  for (const key of FIXED_MEMBERS) standIn[key] = robot[key];
  // A copy may have further properties, which its wrapper has added.
  for (const key of Object.keys(robot)) {
    if (key !== GUARD && !Object.hasOwn(standIn, key)) standIn[key] = robot[key];
  }
  standIn[SOURCE] = robot;
  return standIn;
}

function connect(copy: RobotCopy): void {
  for (const [key, set] of LIVE_SETTERS) {
    const own = Object.getOwnPropertyDescriptor(copy, key);
    if (own?.writable) set.call(copy, own.value);
    else if (own?.configurable && own.set !== set) followGetter(copy, key, own);
  }
  guardRobot(copy);
  // The target of `Object.assign` may have a class of its own.
  if (Object.getPrototypeOf(copy) === Object.prototype)
    Object.setPrototypeOf(copy, CopyableRobot.prototype);
}

/** Checks each result of a wrapper's getter. Its property becomes fixed, so it is wrapped only once. */
function followGetter(copy: RobotCopy, key: string, own: PropertyDescriptor): void {
  // When a built-in protocol calls the getter, no line of the wrapper is on the stack.
  const error = new Error();
  const get = (): unknown => checkReplacement(key, own.get?.call(copy), error);
  Object.defineProperty(copy, key, { get, configurable: false });
  followReplacement(copy, key);
}

/** Returns `value`. @throws Error, which is `error` if given, if a list is replaced by anything but an array. */
function checkReplacement(key: string, value: unknown, error?: Error): unknown {
  if (key === "nowMs" || Array.isArray(value)) return value;
  const type = Object.prototype.toString.call(value).slice("[object ".length, -1);
  const message = `a replacement of robot.${key} must be an array, got a value of type ${type}`;
  throw Object.assign(error ?? new Error(), { message });
}

/** Makes a copy's functions agree with a list that its wrapper has replaced, unless it has replaced them too. */
function followReplacement(copy: RobotCopy, key: string): void {
  const { has, randomNeighbors } = copy[SOURCE];
  if (key === "known" && copy.has === has) copy.has = (word) => copy.known.includes(word);
  if (key !== "neighbors" || copy.randomNeighbors !== randomNeighbors) return;
  copy.randomNeighbors = (count) => {
    checkNeighborCount(count);
    const { neighbors, random } = copy;
    const sample = samplePeers(neighbors.length, count, random);
    return shuffle(sample, random).map((index) => neighbors[index]!);
  };
}
