/**
 * Describes the fields of fault rules. This module derives their TypeScript types, and
 * `parse_plan.ts` validates plans against them.
 *
 * @module
 */

export interface NumberField {
  readonly takes: "number";
  readonly min: number;
  readonly max: number;
  readonly isInteger: boolean;
}

export interface RobotsField {
  readonly takes: "robots";
  /** Minimum number of distinct robots in the list. If omitted, any non-empty list is valid. */
  readonly distinctMin?: number;
}

/** The values that a field accepts. */
export type Field = (NumberField | RobotsField | { readonly takes: "groups" | "carrying" }) & {
  readonly optional?: true;
};

export type RuleFields = Readonly<Record<string, Field>>;

interface Values {
  readonly number: number;
  readonly robots: readonly string[];
  readonly groups: readonly (readonly string[])[];
  readonly carrying: "summary" | "update";
}

type OptionalKey<F extends RuleFields> = {
  [K in keyof F]: F[K] extends { readonly optional: true } ? K : never;
}[keyof F];

/** The object type described by the fields `F`. */
export type ValuesOf<F extends RuleFields> = {
  readonly [K in Exclude<keyof F, OptionalKey<F>>]: Values[F[K]["takes"]];
} & { readonly [K in OptionalKey<F>]?: Values[F[K]["takes"]] };

/**
 * Upper limit (ten minutes) for any delay, outage or period in a rule. No run is expected to wait
 * that long.
 */
export const DELAY_MS_MAX = 600_000;

/**
 * Shortest interval at which a periodic rule may fire. This limits how many faults a plan can
 * schedule.
 */
export const EVERY_MS_MIN = 1;

/** Maximum number of extra copies of a message or tick that one rule may create. */
export const DUPLICATE_COPIES_MAX = 16;

/**
 * Upper limit for the `times` field of crash rules. It is higher than the supervisor's restart
 * limit.
 */
const TIMES_MAX = 1000;

export function between(min: number, max: number): NumberField {
  return { takes: "number", min, max, isInteger: false };
}

export function integer(min: number, max: number): NumberField {
  return { takes: "number", min, max, isInteger: true };
}

export function optional<F extends Field>(field: F): F & { readonly optional: true } {
  return { ...field, optional: true };
}

/** A fraction from 0 to 1. */
export const rate = between(0, 1);
export const delayMs = between(0, DELAY_MS_MAX);
export const everyMs = between(EVERY_MS_MIN, DELAY_MS_MAX);
/** Duration of a periodic fault. Must not exceed `everyMs`. */
export const forMs = between(0, DELAY_MS_MAX);
/** Number of copies in addition to the original. */
export const copies = integer(1, DUPLICATE_COPIES_MAX);
export const times = integer(1, TIMES_MAX);
export const robots: RobotsField = { takes: "robots" };
export const groups = { takes: "groups" } as const;

/** A rule's time window, in milliseconds since the run started. */
export const window = {
  /** Start time, inclusive. @default 0 */
  afterMs: optional(between(0, Infinity)),
  /** End time, exclusive. Defaults to the end of the run. */
  untilMs: optional(between(0, Infinity)),
};

/** Fields that restrict a rule to certain links. */
export const links = {
  /** Filters messages by sender. If omitted, all senders match. */
  from: optional(robots),
  /** Filters messages by receiver. If omitted, all receivers match. */
  to: optional(robots),
  ...window,
};

/** Fields that restrict a rule to certain messages. */
export const scope = {
  ...links,
  /** Filters messages by whether they carry an update. If omitted, all messages match. */
  carrying: optional({ takes: "carrying" }),
};

/**
 * Fields that restrict a rule to certain robots. If `robots` is omitted, the rule applies to all of
 * them.
 */
export const victims = { robots: optional(robots), ...window };

export type FaultWindow = ValuesOf<typeof window>;
export type Links = ValuesOf<typeof links>;
export type Scope = ValuesOf<typeof scope>;
export type Victims = ValuesOf<typeof victims>;
