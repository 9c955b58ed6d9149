/**
 * Compiles the editor's text under the same rules as a protocol file. Only the worker may import this
 * module, so that a draft can neither block nor change the page.
 *
 * A browser cannot strip types, so Babel's parser checks their syntax and Sucrase removes them.
 *
 * @module
 */
import { parse } from "@babel/parser";
import { transform } from "sucrase";
import { InvalidValueError } from "../../lib/errors.ts";
import { isObject } from "../../lib/json.ts";
import type { ProtocolModule } from "../../robots/protocols/choice.ts";
import { bindGlobals } from "../../robots/protocols/file_globals.ts";
import { describeLoadError, Translation } from "../../robots/protocols/file_syntax.ts";
import { shareClasses } from "../../robots/protocols/shared_classes.ts";

/** The TypeScript syntax that Sucrase accepts but Node.js refuses, by the type of its node. */
const UNSUPPORTED_SYNTAX = new Map<unknown, string>([
  ["TSEnumDeclaration", "an enum"],
  ["TSModuleDeclaration", "a namespace"],
  ["TSTypeAssertion", "a type assertion in angle brackets"],
  ["TSParameterProperty", "a parameter property"],
  ["TSImportEqualsDeclaration", '"import ="'],
  ["TSExportAssignment", '"export ="'],
]);

/**
 * The most console messages of one run. The page's thread handles each of them, so an endless loop
 * that logs would otherwise freeze the page and its Stop button.
 */
const CONSOLE_MESSAGES_MAX = 5000;

/**
 * Compiles a protocol that is written in TypeScript, without running it.
 *
 * @param name The file name for error messages.
 * @throws InvalidValueError with the reason and its line.
 */
export function compileDraft(name: string, text: string): ProtocolModule {
  try {
    const javaScript = stripTypes(text);
    const file = new Translation({ name, text, javaScript, isMain: true, resolve: refuseFile });
    shareClasses([file]);
    const code = file.toFunctionBody();
    const run = bindGlobals(code, limitedConsole(), (body, parameters) =>
      // Unlike `new Function`, an indirect eval adds no lines before the body.
      // oxlint-disable-next-line no-eval
      globalThis.eval(`(function (${parameters.join()}) {${body}})\n//# sourceURL=${name}`),
    );
    // Any hash marks the protocol as a file. Only hosts and replay files compare its value.
    return { name, sha256: "draft", codes: [code], evaluate: () => run([]) };
  } catch (error) {
    const cause = describeLoadError(error, name);
    throw new InvalidValueError(cause.text, { cause });
  }
}

function refuseFile(): never {
  throw new Error(
    'the playground has only one file, which can import from "hearsay/protocol"; to import files, run the protocol in a terminal',
  );
}

/** Returns a console that warns once at its limit, and drops all later messages. */
function limitedConsole(): Console {
  let count = 0;
  return new Proxy(console, {
    get(target, key) {
      const method: unknown = Reflect.get(target, key);
      if (typeof method !== "function") return method;
      return (...values: unknown[]): void => {
        count++;
        if (count <= CONSOLE_MESSAGES_MAX) method.apply(target, values);
        else if (count === CONSOLE_MESSAGES_MAX + 1)
          target.warn("Too many messages. To see the rest, run the file in a terminal.");
      };
    },
  });
}

/** Removes the types and keeps the line numbers. Node's own stripper is too large for a page. */
function stripTypes(text: string): string {
  // Sucrase accepts malformed types, and blames any error in an arrow function on its first line.
  checkErasable(parse(text, { sourceType: "module", plugins: ["typescript"] }).program);
  const { code } = transform(text, {
    transforms: ["typescript"],
    disableESTransforms: true,
    keepUnusedImports: true,
  });
  return code;
}

/** @throws Error with a position if the syntax tree needs more than the removal of types. */
function checkErasable(node: unknown): void {
  // A `declare` statement is removed as a whole, so its content does not matter.
  if (!isObject(node) || !("type" in node) || node["declare"] === true) return;
  const syntax = UNSUPPORTED_SYNTAX.get(node["type"]);
  if (syntax !== undefined) {
    const error = new Error(`${syntax} is not allowed, because Node.js only strips types`);
    throw Object.assign(error, { loc: (node["loc"] as { start: unknown }).start });
  }
  for (const child of Object.values(node).flat()) checkErasable(child);
}
