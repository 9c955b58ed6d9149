/**
 * Types for defining a kind of fault rule. A rule's TypeScript type, validator, description and
 * example all come from its definition.
 *
 * @module
 */
import type { RuleFields, ValuesOf } from "./rule_fields.ts";

/** The effect of a fault on a message. */
export type FaultKind =
  | "lost"
  | "rejected"
  | "duplicated"
  | "delayed"
  | "reordered"
  | "corrupted"
  | "truncated";

export interface RuleDefinition<F extends RuleFields> {
  /** The rule's fields, in display order. */
  readonly fields: F;
  /** The kind of fault reported to observers. It is set only for rules that affect messages. */
  readonly fault?: FaultKind;
  /** Describes the rule, omitting the sender filter, receiver filter and time window. */
  readonly describe: (rule: ValuesOf<F>) => string;
  /** An example rule for robots r1 to r5. It must fire within a minute under heavy traffic. */
  readonly example: ValuesOf<F>;
}

/** Returns `definition` unchanged. Exists for type inference. */
export function define<F extends RuleFields>(definition: RuleDefinition<F>): RuleDefinition<F> {
  return definition;
}

type Definitions = Readonly<Record<string, { readonly fields: RuleFields }>>;

/** Union of the rule types defined in `D`. */
export type RuleIn<D extends Definitions> = {
  [K in keyof D]: Flat<{ readonly kind: K } & ValuesOf<D[K]["fields"]>>;
}[keyof D];

/** Flattens an intersection type, so that editors and compiler errors display it readably. */
type Flat<T> = { [K in keyof T]: T[K] };
