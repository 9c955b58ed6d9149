/**
 * Makes `{ ...robot, send }` work. A plain spread would copy the current values of `nowMs`, `known` and
 * `neighbors`, and a wrapped protocol would never see them change. file_syntax.ts therefore rewrites
 * that expression as `linkCopy({ ...copySource(robot), send })`, and `Object.assign` in the same way.
 *
 * @module
 */
import type { ProtocolRobot } from "./types.ts";

/** The key of the object from which a robot, or a copy of one, reads its changing members. */
export const SOURCE: unique symbol = Symbol("source");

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
] as const satisfies (keyof ProtocolRobot)[];

/** Takes the place of a live member in an unfinished copy, unless a later property overrides it. */
const PLACEHOLDER = Symbol("placeholder");

/** Any other way of copying a robot reads this property, and so fails instead of losing members. */
const GUARD = "liveMembers";

const GUARD_DESCRIPTOR: PropertyDescriptor = {
  enumerable: true,
  get() {
    throw new Error(
      "this copy of the robot would not follow nowMs, known and neighbors; write { ...robot } instead",
    );
  },
};

const LIVE_DESCRIPTORS = LIVE_MEMBERS.map((key): [string, PropertyDescriptor] => [
  key,
  {
    get(this: { [SOURCE]: ProtocolRobot }) {
      return this[SOURCE][key];
    },
    set(value: unknown) {
      Object.defineProperty(this, key, { value, writable: true });
    },
  },
]);

/** Marks an object as a robot, whose changing members come from `source`. */
export function markRobot(robot: object, source: object): void {
  Object.defineProperty(robot, SOURCE, { value: source, enumerable: false });
  Object.defineProperty(robot, GUARD, GUARD_DESCRIPTOR);
}

/** Returns the value whose properties a spread should copy, which differs only for a robot. */
export function copySource(value: { [SOURCE]?: unknown } | null | undefined): unknown {
  return value?.[SOURCE] === undefined ? value : standInFor(value);
}

/** Connects the result of a spread to the robot that it has copied, if any, and returns it. */
export function linkCopy(copy: { [SOURCE]?: object }): object {
  if (copy[SOURCE] !== undefined) connect(copy, copy[SOURCE]);
  return copy;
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

function connect(copy: object, robot: object): void {
  for (const [key, descriptor] of LIVE_DESCRIPTORS) {
    if (Object.getOwnPropertyDescriptor(copy, key)?.value === PLACEHOLDER)
      Object.defineProperty(copy, key, descriptor);
  }
  markRobot(copy, robot);
}
