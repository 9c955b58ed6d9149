/**
 * Replay files, which contain everything needed to reproduce a failure on any machine. Each command
 * that finds failures defines its own kind of file; all kinds share a header.
 *
 * @module
 */
import { mkdir } from "node:fs/promises";
import { dirname } from "node:path";
import { z } from "zod";
import { quote } from "../format.ts";
import { isObject, parseJson, replaceControls, stringifyJson } from "../json.ts";
import { tryParsePlan } from "../faults/parse_plan.ts";
import { PROGRAM_RULE_KINDS, RULE_KINDS, type RuleKind } from "../faults/plan.ts";
import { REPLAY_OUTPUT, writeOutput } from "../storage/write_output.ts";
import { VERSION } from "../platform/version.ts";

/** File format version. All other versions are rejected. */
const FILE_VERSION = 2;

/** Above the 230 MB that a replay takes with the densest edge list of 128 MiB. */
export const REPLAY_BYTES_MAX: number = 256 * 2 ** 20;

/** Far more than hearsay writes. Deeper values would exhaust the stack, or the parser's memory. */
const DEPTH_MAX = 256;

/** Values quoted in error messages are truncated to this length. */
const QUOTE_CHARS_MAX = 60;

/** The command that replays each kind of file. */
const COMMANDS = { scenario: "hearsay sim", test: "hearsay test" } as const;

const HASH_RULE = "16 hexadecimal digits";

/** Fields common to all replay files. */
const header = {
  version: z.literal(FILE_VERSION, `${FILE_VERSION}`),
  /** Version of hearsay that found the failure. Other versions may produce a different trace. */
  hearsay: z.string("a string"),
  /** Trace hash of the failing run. */
  trace: z.string(HASH_RULE).regex(/^[0-9a-f]{16}$/, HASH_RULE),
};

/** Message of the issue that {@linkcode planSchema} reports. */
const PLAN_RULE = "a fault plan";

/** Schemas of fields that hold a fault plan. They leave all checks to {@linkcode tryParsePlan}. */
export const planSchema = planSchemaOf(RULE_KINDS);
export const programPlanSchema = planSchemaOf(PROGRAM_RULE_KINDS);

function planSchemaOf(kinds: readonly RuleKind[]) {
  return z.unknown().transform((input, context) => {
    const parsed = tryParsePlan(input, undefined, kinds);
    if (parsed.ok) return parsed.plan;
    context.addIssue({ code: "custom", message: PLAN_RULE, params: { kinds } });
    return z.NEVER;
  });
}

/** The kind and schema of a replay file. */
export interface ReplayFormat<T> {
  readonly kind: keyof typeof COMMANDS;
  readonly schema: z.ZodType<T>;
}

/**
 * Defines a replay file format.
 *
 * @param fields Schemas of the fields that follow the common header.
 */
export function replayFormat<F extends z.ZodRawShape>(kind: keyof typeof COMMANDS, fields: F) {
  return {
    kind,
    schema: z.strictObject({ ...header, kind: z.literal(kind), ...fields }, "an object"),
  };
}

export type ParsedReplay<T> =
  | { readonly ok: true; readonly replay: T }
  /** `problem` is a one-line description of why the file is invalid. */
  | { readonly ok: false; readonly problem: string };

/** Parses and validates the content of a replay file. */
export function parseReplay<T>(text: string, { kind, schema }: ReplayFormat<T>): ParsedReplay<T> {
  let content: unknown;
  try {
    checkDepth(text);
    content = parseJson(replaceControls(text));
  } catch (error) {
    return { ok: false, problem: `invalid JSON: ${(error as SyntaxError).message}` };
  }
  const fileKind = isObject(content) ? content["kind"] : undefined;
  if (fileKind !== kind && (fileKind === "scenario" || fileKind === "test"))
    return { ok: false, problem: `this file must be opened with ${COMMANDS[fileKind]} --replay` };
  const parsed = schema.safeParse(content, { error: describeExpected });
  if (parsed.success) return { ok: true, replay: parsed.data };
  const issue = parsed.error.issues[0]!;
  const { field, given } = locateIssue(issue, content, "the file");
  if (issue.code === "custom" && issue.message === PLAN_RULE) {
    // Parse the plan again now that its location is known, so that the message has the full path.
    const plan = tryParsePlan(given, field, issue.params!["kinds"] as RuleKind[]);
    if (!plan.ok) return plan;
  }
  const problem =
    issue.code === "unrecognized_keys"
      ? `not have the field ${quote(issue.keys[0], QUOTE_CHARS_MAX)}`
      : `be ${issue.message}, got ${quote(given, QUOTE_CHARS_MAX)}`;
  return { ok: false, problem: `${field} must ${problem}` };
}

function checkDepth(json: string): void {
  let depth = 0;
  for (const [, open, close] of json.matchAll(/"[^"\\]*(?:\\.[^"\\]*)*"?|([[{])|([\]}])/g)) {
    if (close) depth -= 1;
    if (open && ++depth > DEPTH_MAX) throw new SyntaxError("values are nested too deeply");
  }
}

/**
 * Returns the invalid field's path (such as `scenario.robots`) and value.
 *
 * @param rootName Name to use when the issue concerns `input` itself.
 */
export function locateIssue(
  { path }: z.core.$ZodIssue,
  input: unknown,
  rootName: string,
): { readonly field: string; readonly given: unknown } {
  const keys = path.map((key) => (typeof key === "number" ? `[${key}]` : `.${String(key)}`));
  const given = path.reduce<unknown>(
    (value, key) => (value as Record<PropertyKey, unknown> | undefined)?.[key],
    input,
  );
  return { field: keys.join("").replace(/^\./, "") || rootName, given };
}

/** Describes the expected value of a field whose schema has no custom message. */
function describeExpected(issue: z.core.$ZodRawIssue): string {
  if (issue.code === "invalid_type") return NOUNS[issue.expected] ?? issue.expected;
  if (issue.code === "invalid_value") return `one of ${issue.values.join(", ")}`;
  if (issue.code === "too_small") return `at least ${issue.minimum}`;
  return issue.code === "too_big" ? `at most ${issue.maximum}` : "valid";
}

const NOUNS: Readonly<Record<string, string>> = {
  string: "a string",
  number: "a number",
  int: "an integer",
  array: "an array",
  object: "an object",
};

/**
 * Serializes a replay file as human-readable JSON.
 *
 * @param hearsay The release that recorded the trace.
 */
export function replayText<T extends object>(
  { kind }: Pick<ReplayFormat<T>, "kind"> & Partial<ReplayFormat<T>>,
  replay: Omit<T, keyof typeof header | "kind"> & { readonly trace: string },
  hearsay: string = VERSION,
): string {
  return `${formatJson({ version: FILE_VERSION, kind, hearsay, ...replay })}\n`;
}

/**
 * Formats JSON with one field per line. Each object in an array is kept on a single line, because
 * an array may contain hundreds of them.
 */
function formatJson(value: unknown, indent = ""): string {
  const deeper = `${indent}  `;
  const isList = Array.isArray(value) && value.some(isObject);
  if (!isList && !isObject(value)) return stringifyJson(value);
  const lines = isList
    ? value.map((item) => stringifyJson(item))
    : Object.entries(value)
        .filter(([, field]) => field !== undefined)
        .map(([name, field]) => `${stringifyJson(name)}: ${formatJson(field, deeper)}`);
  const [open, close] = isList ? "[]" : "{}";
  if (lines.length === 0) return `${open}${close}`;
  return `${open}\n${lines.map((line) => deeper + line).join(",\n")}\n${indent}${close}`;
}

/**
 * Writes a replay file. Creates the parent directory (non-recursively) if it is missing.
 *
 * @throws UserError if the file cannot be written.
 */
export async function writeReplay(path: string, text: string): Promise<void> {
  await mkdir(dirname(path)).catch(() => {});
  writeOutput(path, text, REPLAY_OUTPUT, `the replay file ${path}`);
}
