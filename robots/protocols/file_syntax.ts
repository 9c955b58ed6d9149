/**
 * Checks the syntax of a protocol file and turns it into the body of a function. The commands and the
 * playground share these rules, so this module must not depend on Node.js.
 *
 * @module
 */
import { type AnyNode, type Identifier, parse } from "acorn";
import { isObject } from "../../lib/json.ts";

/** The variable that replaces `export default`. */
const DEFAULT_EXPORT = "__default";

/** An error that may have a position, as those of acorn do. */
interface LocatedError extends Error {
  readonly loc?: { readonly line: number };
}

/** Replaces the module's exports with a return statement, and keeps the line numbers. */
export function toFunctionBody(javaScript: string): string {
  const script = javaScript.replace(/^#!/, "//");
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

/** Describes an error from stripping types or from {@linkcode toFunctionBody}, with its line. */
export function describeLoadError(error: unknown, path: string): string {
  const { message, stack = "", loc } = error as LocatedError;
  // In Node.js, the stack of a TypeScript syntax error starts with the line number.
  const line = loc?.line ?? /^:(\d+)\n/.exec(stack)?.[1];
  const problem = message.split("\n", 1)[0]!.replace(/\.? \(\d+:\d+\)$/, "");
  return line === undefined ? problem : `${problem} (${path}:${line})`;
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
