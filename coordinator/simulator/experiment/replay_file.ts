/**
 * A failure as a file: everything that is needed to see it again, on any machine. Each command that finds
 * failures has a kind of its own, with its own fields in a common frame.
 *
 * @module
 */
import { mkdir, writeFile } from "node:fs/promises";
import { dirname } from "node:path";
import { z } from "zod";
import { quote } from "../../../robots/engine/format.ts";
import { isObject, parseJson, stringifyJson } from "../../../robots/engine/json.ts";
import { placeOf } from "../../../robots/faults/plan_schema.ts";
import { UserError } from "../../../robots/platform/user_error.ts";
import { VERSION } from "../../../robots/platform/version.ts";

/** The form of the file; a program refuses those that it does not know. */
const FILE_VERSION = 2;

/** Longest text of a given value that a problem quotes. */
const QUOTE_CHARS_MAX = 60;

/** What a file may hold, and who replays it. */
const COMMANDS = { scenario: "hearsay sim", test: "hearsay test" } as const;

const HASH_RULE = "16 hexadecimal digits";

/** What every replay file has. */
const frame = {
  version: z.literal(FILE_VERSION, `${FILE_VERSION}, the form that this program knows`),
  /** The program that found it: another one may go another way. */
  hearsay: z.string("a text"),
  /** Of the run that failed: the same program gives the same. */
  trace: z.string(HASH_RULE).regex(/^[0-9a-f]{16}$/, HASH_RULE),
};

/** A kind of replay file. */
export interface ReplayFormat<T> {
  readonly kind: keyof typeof COMMANDS;
  readonly schema: z.ZodType<T>;
}

/** @param fields Besides those of the frame. */
export function replayFormat<F extends z.ZodRawShape>(kind: keyof typeof COMMANDS, fields: F) {
  return {
    kind,
    schema: z.strictObject({ ...frame, kind: z.literal(kind), ...fields }, "an object"),
  };
}

export type ParsedReplay<T> =
  | { readonly ok: true; readonly replay: T }
  /** One line: the field, what it must be, what was given. */
  | { readonly ok: false; readonly problem: string };

/** Takes the content of a replay file. */
export function parseReplay<T>(text: string, { kind, schema }: ReplayFormat<T>): ParsedReplay<T> {
  let content: unknown;
  try {
    content = upgraded(parseJson(text));
  } catch (error) {
    return { ok: false, problem: `it is not JSON: ${(error as SyntaxError).message}` };
  }
  const other = isObject(content) ? content["kind"] : undefined;
  if (other !== kind && (other === "scenario" || other === "test"))
    return { ok: false, problem: `it is one for ${COMMANDS[other]} --replay` };
  const parsed = schema.safeParse(content, { error: wanted });
  if (parsed.success) return { ok: true, replay: parsed.data };
  const issue = parsed.error.issues[0]!;
  const { field, given } = placeOf(issue, content, "it");
  const problem =
    issue.code === "unrecognized_keys"
      ? `not have the field ${quote(issue.keys[0], QUOTE_CHARS_MAX)}`
      : `be ${issue.message}: got ${quote(given, QUOTE_CHARS_MAX)}`;
  return { ok: false, problem: `${field} must ${problem}` };
}

/** Files of the first version in today's frame. */
function upgraded(content: unknown): unknown {
  if (!isObject(content) || content["version"] !== 1) return content;
  const { traceHash, ...rest } = content;
  const kind = "scenario" in rest ? "scenario" : "test";
  return { trace: traceHash, ...rest, version: FILE_VERSION, kind };
}

/** What a field must be, where its schema does not say it. */
function wanted(issue: z.core.$ZodRawIssue): string {
  if (issue.code === "invalid_type") return NOUNS[issue.expected] ?? issue.expected;
  if (issue.code === "invalid_value") return `one of ${issue.values.join(", ")}`;
  if (issue.code === "too_small") return `at least ${issue.minimum}`;
  return issue.code === "too_big" ? `at most ${issue.maximum}` : "something else";
}

const NOUNS: Readonly<Record<string, string>> = {
  string: "a text",
  number: "a number",
  int: "a whole number",
  array: "a list",
  object: "an object",
};

/** The content of a replay file: JSON that people can read. */
export function replayText<T extends object>(
  { kind }: ReplayFormat<T>,
  replay: Omit<T, keyof typeof frame | "kind"> & { readonly trace: string },
): string {
  return `${inLines({ version: FILE_VERSION, kind, hearsay: VERSION, ...replay })}\n`;
}

/** A field takes a line, and so does an object in a list. There may be hundreds. */
function inLines(value: unknown, indent = ""): string {
  const deeper = `${indent}  `;
  const isList = Array.isArray(value) && value.some(isObject);
  if (!isList && !isObject(value)) return stringifyJson(value);
  const lines = isList
    ? value.map((item) => stringifyJson(item))
    : Object.entries(value)
        .filter(([, field]) => field !== undefined)
        .map(([name, field]) => `${stringifyJson(name)}: ${inLines(field, deeper)}`);
  const [open, close] = isList ? "[]" : "{}";
  if (lines.length === 0) return `${open}${close}`;
  return `${open}\n${lines.map((line) => deeper + line).join(",\n")}\n${indent}${close}`;
}

/**
 * Writes a replay file, or what else tells of a run; its folder is made if only that is missing.
 *
 * @throws UserError when it cannot be written.
 */
export async function writeReplay(path: string, text: string, what = "replay file"): Promise<void> {
  try {
    await mkdir(dirname(path)).catch(() => {});
    await writeFile(path, text);
  } catch (error) {
    throw new UserError(`cannot write the ${what} ${path}: ${(error as Error).message}`);
  }
}
