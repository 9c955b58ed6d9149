/**
 * Reads an explanation as a user would, clause by clause, and looks up each cited operation in the
 * raw history. This directory's modules import no code of the checkers.
 *
 * @module
 */
import { isDeepStrictEqual } from "node:util";
import type { HistoryEvent, Json } from "../../../workbench/checkers/history.ts";
import type { Anomaly } from "../../../workbench/maelstrom/workload.ts";

/** An invocation and its completion. */
export interface Call {
  readonly process: HistoryEvent["process"];
  readonly f: string;
  readonly type: string;
  readonly input: Json;
  /** The value of the completion, or of the invocation if there is none. */
  readonly value: Json;
  readonly isFinal: boolean;
  readonly start: number;
  readonly end: number;
}

/** A form of words, and a test of whether the history bears out its captured parts. */
export type Claim = readonly [pattern: string, holds: (...parts: string[]) => unknown];

/** Captures a JSON value, whose middle or end may be elided. */
export const VALUE = String.raw`(null|-?\d+|"[^"]*"|\[[^\]]*\]|\{[^}]*\})`;
/** Captures a list of numbers, without the count of those that are not listed. */
export const VALUES = String.raw`(-?\d+(?:, -?\d+)*)(?: and \d+ more)?`;
/** Captures the name of an operation by its process and time. */
export const ACTOR = String.raw`(process \d+ at (?:event \d+|[\d.]+ s))`;

export const parse = (text: string): Json => JSON.parse(text) as Json;
export const parseAll = (text: string): Json[] => JSON.parse(`[${text}]`) as Json[];

/** Returns whether an explanation's text for a value fits that value. */
export function shows(text: string, value: Json | undefined): boolean {
  if (value === undefined) return false;
  const [head = "", tail] = text.split("…");
  if (tail === undefined) return isDeepStrictEqual(parse(text), value);
  return JSON.stringify(value).startsWith(head) && JSON.stringify(value).endsWith(tail);
}

/** Pairs the events of a history, in the order of invocation. */
export function callsOf(history: readonly HistoryEvent[]): Call[] {
  return history.flatMap(({ process, type, f, value: input, final }, start) => {
    if (type !== "invoke") return [];
    let end = start + 1;
    while (end < history.length && history[end]!.process !== process) end++;
    const { type: outcome = "info", value = input } = history[end] ?? {};
    const call = { process, f, type: outcome, input, value, isFinal: final === true, start };
    return [{ ...call, end: end < history.length ? end : Infinity }];
  });
}

export class Audit {
  readonly history: readonly HistoryEvent[];
  readonly calls: readonly Call[];
  readonly anomaly: Anomaly;
  /** The operations that the report lists below the explanation. */
  readonly listed: readonly Call[];
  /** The operations that the explanation has cited so far. */
  readonly cited: Set<Call> = new Set();

  constructor(history: readonly HistoryEvent[], calls: readonly Call[], anomaly: Anomaly) {
    this.history = history;
    this.calls = calls;
    this.anomaly = anomaly;
    const { events } = anomaly;
    this.listed = calls.filter(({ start, end }) => events.includes(start) || events.includes(end));
  }

  /** Counts a citation. @throws Error if the report does not list the operation. */
  cite(call: Call | undefined): Call {
    if (call === undefined || !this.listed.includes(call))
      throw new Error(
        `the explanation cites an operation that is not listed: ${this.anomaly.what}`,
      );
    this.cited.add(call);
    return call;
  }

  /** Finds and cites a listed operation that passes a test. */
  find(test: (call: Call) => unknown): Call | undefined {
    const call = this.listed.find(test);
    return call && this.cite(call);
  }

  /** Like {@linkcode find}, among the operations that a name such as `process 1 at 0.250 s` fits. */
  actor(name: string, test: (call: Call) => unknown = () => true): Call | undefined {
    const names = (at: number): string[] => {
      const { process, timeNs } = this.history[at] ?? {};
      const time = timeNs === undefined ? `event ${at}` : `${(timeNs / 1e9).toFixed(3)} s`;
      return [`process ${process} at ${time}`];
    };
    return this.find((call) => [call.start, call.end].flatMap(names).includes(name) && test(call));
  }

  /** Returns the first clause that is false or unknown, or `undefined` if all of them hold. */
  firstFault(claims: readonly Claim[], text: string = this.anomaly.what): string | undefined {
    for (let rest = text; rest !== "";) {
      const [found] = claims.values().flatMap(([pattern, holds]) => {
        const match = new RegExp(`^${pattern}(?:[.;:] |\\.?$)`).exec(rest);
        return match === null ? [] : [{ match, holds }];
      });
      if (found === undefined) return `unknown clause: ${rest}`;
      const [clause, ...parts] = found.match;
      if (!found.holds(...parts)) return `false clause: ${clause}`;
      rest = rest.slice(clause.length);
    }
    return undefined;
  }
}
