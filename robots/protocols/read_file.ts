/**
 * Reads a protocol file and turns it into the body of a function. Robot processes receive the result
 * from their host, so they load no parser, and editing the file does not affect a running job.
 *
 * @module
 */
import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { type AnyNode, type Identifier, parse } from "acorn";
import { isObject } from "../../lib/json.ts";
import { stripTypes } from "../../lib/platform/import_default.ts";
import { UserError } from "../../lib/platform/user_error.ts";
import type { ProtocolSource } from "./compile.ts";

/** The variable that replaces `export default`. */
const DEFAULT_EXPORT = "__default";

const READ_PROBLEMS: Record<string, string> = {
  ENOENT: "no such file",
  EACCES: "permission denied",
  EISDIR: "is a directory",
};

/**
 * Reads a protocol that is written in TypeScript or JavaScript, without running it.
 *
 * @throws UserError (exit code 2) if the file is unreadable, malformed, or imports more than types.
 */
export function readProtocolFile(path: string): ProtocolSource {
  try {
    // Git may check out the same file with other line endings on a Windows host.
    const text = readFileSync(path, "utf8")
      .replace(/^\uFEFF/, "")
      .replaceAll("\r\n", "\n");
    const sha256 = createHash("sha256").update(text).digest("hex");
    const script = /\.m?js$/.test(path) ? text : stripTypes(text);
    return { name: path, sha256, code: toFunctionBody(script.replace(/^#!/, "//")) };
  } catch (error) {
    const { code = "", message, stack = "", loc } = error as LocatedError;
    // The stack of a TypeScript syntax error starts with the line number.
    const line = loc?.line ?? /^:(\d+)\n/.exec(stack)?.[1];
    const problem = READ_PROBLEMS[code] ?? message.split("\n", 1)[0]!.replace(/ \(\d+:\d+\)$/, "");
    const location = line === undefined ? "" : ` (${path}:${line})`;
    throw new UserError(`cannot load the protocol ${path}: ${problem}${location}`, 2);
  }
}

/** An error that may have a position, as those of acorn do. */
interface LocatedError extends NodeJS.ErrnoException {
  readonly loc?: { readonly line: number };
}

/** Replaces the module's exports with a return statement, and keeps the line numbers. */
function toFunctionBody(script: string): string {
  const program = parse(script, { ecmaVersion: "latest", sourceType: "module", locations: true });
  checkSyntax(program);
  let body = script;
  let exported: string | undefined;
  const replace = (start: number, end: number, text: string): void => {
    const lineBreaks = body.slice(start, end).replaceAll(/./g, "");
    body = body.slice(0, start) + text + lineBreaks + body.slice(end);
  };
  // Going backward keeps the offsets of the remaining statements valid.
  for (const node of program.body.toReversed()) {
    if (node.type === "ImportDeclaration") {
      replace(node.start, node.end, ";");
    } else if (node.type === "ExportDefaultDeclaration") {
      exported = DEFAULT_EXPORT;
      const end = script.indexOf("default", node.start) + "default".length;
      replace(node.start, end, `const ${exported} =`);
    } else if (node.type === "ExportNamedDeclaration") {
      for (const specifier of node.specifiers) {
        if ((specifier.exported as Identifier).name === "default")
          exported = (specifier.local as Identifier).name;
      }
      replace(node.start, node.declaration?.start ?? node.end, ";");
    }
  }
  if (exported === undefined) throw new Error(`it has no "export default"`);
  return `${body}\n;return ${exported};`;
}

/** @throws LocatedError if the syntax tree loads other code, or has code that would run later. */
function checkSyntax(node: AnyNode): void {
  const problem = problemOf(node);
  if (problem !== undefined) throw Object.assign(new Error(problem), { loc: node.loc?.start });
  for (const child of Object.values(node).flat() as unknown[])
    if (isObject(child) && "type" in child) checkSyntax(child as unknown as AnyNode);
}

function problemOf(node: AnyNode): string | undefined {
  // Stripping the types from `import { type A } from "a"` leaves empty braces before the source.
  if (node.type === "ImportDeclaration" && node.specifiers.length === 0) {
    if (node.source.start - node.start > "import ".length) return undefined;
  }
  if (
    ("source" in node && node.source) ||
    (node.type === "MetaProperty" && node.meta.name === "import")
  )
    return `only "import type" is allowed, because hosts compare the hash of this one file`;
  if (
    node.type === "AwaitExpression" ||
    ("async" in node && node.async) ||
    ("await" in node && node.await)
  )
    return "async and await are not allowed; to act later, check robot.nowMs in onTick";
  return undefined;
}
