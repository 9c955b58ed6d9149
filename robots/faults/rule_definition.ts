/**
 * The definition of a rule kind, from which its type, validation, description and examples are
 * derived.
 *
 * @module
 */
import type { Fields, ValuesOf } from "./rule_fields.ts";

/** The effect of a fault on a message. */
export type FaultKind =
  | "lost"
  | "rejected"
  | "duplicated"
  | "delayed"
  | "reordered"
  | "corrupted"
  | "truncated";

export interface RuleDefinition<F extends Fields> {
  /** The rule's fields, in display order. */
  readonly fields: F;
  /** The fault kind reported to observers. Message rules only. */
  readonly fault?: FaultKind;
  /** Describes a rule, excluding its links and time window. */
  readonly describe: (rule: ValuesOf<F>) => string;
  /** An example rule for robots r1 to r5. It must fire within a minute under heavy traffic. */
  readonly example: ValuesOf<F>;
}

/** Returns `definition` unchanged. Exists for type inference. */
export function define<F extends Fields>(definition: RuleDefinition<F>): RuleDefinition<F> {
  return definition;
}

type Definitions = Readonly<Record<string, { readonly fields: Fields }>>;

/** Any rule of the kinds that `D` defines. */
export type RuleIn<D extends Definitions> = {
  [K in keyof D]: Flat<{ readonly kind: K } & ValuesOf<D[K]["fields"]>>;
}[keyof D];

/** Flattens an intersection type, so that editors and compiler errors display it readably. */
type Flat<T> = { [K in keyof T]: T[K] };
