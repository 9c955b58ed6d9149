/**
 * Builds every command and option that is printed for the user to paste into a shell.
 *
 * @module
 */

/** Option values by flag. `true` is a switch, a list repeats its flag, and `false` or `undefined` omits it. */
export type ShellOptions = Readonly<
  Record<string, string | number | boolean | readonly string[] | undefined>
>;

/** An argument, or several. `false` and `undefined` stand for none. */
export type ShellWords = string | number | false | undefined | ShellOptions | readonly ShellWords[];

/** Matches arguments that need no quoting. Shells expand a leading `~`, and zsh a leading `=`. */
const PLAIN = /^(?!=)[A-Za-z0-9_./:=@%+,-]+$/;

/** Joins arguments into a command, or a part of one, and quotes each if necessary. */
export function shellCommand(...words: ShellWords[]): string {
  return flatten(words).map(quote).join(" ");
}

/** Keeps a path that follows no flag from being read as an option, which quotes do not prevent. */
export function pathOperand(path: string): string {
  return path.startsWith("-") ? `./${path}` : path;
}

function flatten(words: ShellWords): string[] {
  if (words === undefined || words === false) return [];
  if (typeof words !== "object") return [String(words)];
  if (Array.isArray(words)) return words.flatMap(flatten);
  return Object.entries(words as ShellOptions).flatMap(([flag, value]) =>
    value === true ? [flag] : flatten(value).flatMap((text) => [flag, text]),
  );
}

function quote(text: string): string {
  if (PLAIN.test(text)) return text;
  // cmd.exe has no single quotes. A browser, which also runs this module, has no `process`.
  if (globalThis.process?.platform === "win32")
    return `"${text.replaceAll(/\\+(?="|$)/g, "$&$&").replaceAll('"', '""')}"`;
  // Within single quotes, fish treats a backslash before a quote or another backslash as an escape.
  return `'${text.replaceAll(/'|\\(?=['\\]|$)/g, "'\\$&'")}'`;
}
