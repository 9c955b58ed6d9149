/**
 * Extracts links, headings, code and commands from Markdown.
 *
 * @module
 */

/** A hearsay command line found in a document. */
export interface CommandLine {
  readonly text: string;
  /** Subcommand: `run` for `npm start`, or `undefined` if there is none, as in `hearsay --help`. */
  readonly command: string | undefined;
  /** Long flags, such as `--robots`. */
  readonly flags: readonly string[];
}

const FENCE = /^(```|~~~).*\n([^]*?)^\1 *$/gm;
const INLINE_CODE = /`([^`\n]+)`/g;
const LINK = /\]\(([^)\s]+)(?: "[^"]*")?\)|(?:src|href)="([^"]+)"/g;
const HEARSAY =
  /^(?:[A-Z_]+=\S* )*(?:(?:npx |node bin\/|bin\/)?hearsay(?:\.mjs)?(?= |$)|npm start(?: --(?= |$))?)(.*)$/;
const FLAG = /(?<=^|\s)--[a-z][a-z-]*/g;

/** Returns the targets of all links and images, ignoring those in code blocks and inline code. */
export function linksOf(markdown: string): string[] {
  const text = markdown.replaceAll(FENCE, "").replaceAll(INLINE_CODE, "");
  return [...text.matchAll(LINK)].map(([, inline, html]) => inline ?? html!);
}

/** Returns the GitHub-style anchors of all headings. */
export function anchorsOf(markdown: string): string[] {
  const text = markdown.replaceAll(FENCE, "");
  return [...text.matchAll(/^#{1,6} +(.*)$/gm)].map(([, heading]) =>
    heading!
      .trim()
      .toLowerCase()
      .replaceAll(/[^\p{L}\p{N}\s_-]/gu, "")
      .replaceAll(/\s/g, "-"),
  );
}

/** Returns the text under a second-level heading, including its subsections. */
export function sectionOf(markdown: string, heading: string): string {
  const section = markdown.split(/^## /m).find((each) => each.startsWith(`${heading}\n`));
  if (section === undefined) throw new Error(`cannot find the section "${heading}"`);
  return section;
}

/** Returns the fenced code blocks in the given languages. */
export function blocksOf(markdown: string, languages: readonly string[]): string[] {
  return [...markdown.matchAll(FENCE)]
    .filter(([text]) => languages.includes(/\w+/.exec(text.split("\n", 1)[0]!)?.[0] ?? ""))
    .map(([, , code]) => code!);
}

/** Matches output that has the lines of `shown` in order, with any text in place of each "…". */
export function patternOf(shown: string): RegExp {
  const lines = shown.split("\n").map((line) =>
    line
      .trim()
      .replaceAll(/[$()*+.?[\\\]^{|}]/g, "\\$&")
      // The real output may be aligned differently, or wrapped.
      .replaceAll(/ +/g, "\\s+")
      .replaceAll("…", "[^]*?"),
  );
  return new RegExp(lines.join("[^]*?"));
}

/** Returns inline code and the lines of code blocks, with continuation lines joined. */
export function codeOf(markdown: string): string[] {
  const blocks = [...markdown.matchAll(FENCE)].flatMap(([, , code]) =>
    code!.replaceAll(/\\\n */g, "").split("\n"),
  );
  const rest = markdown.replaceAll(FENCE, "");
  return [...blocks, ...[...rest.matchAll(INLINE_CODE)].map(([, code]) => code!)];
}

/**
 * Returns hearsay invocations, at most one per line, ignoring anything after a pipe or redirect.
 */
export function commandLinesOf(code: readonly string[]): CommandLine[] {
  return code.flatMap((line) => {
    const call = line.replace(/ (\||>|2>|&|#|;) ?.*$/, "").replace(/^\$ /, "");
    const match = HEARSAY.exec(call);
    if (match === null) return [];
    const rest = match[1]!.trim();
    const first = /^[a-z]+$/.exec(rest.split(/\s+/)[0] ?? "")?.[0];
    const command = /npm start/.test(call) ? "run" : first;
    return [{ text: call.trim(), command, flags: flagsOf(rest) }];
  });
}

/** Returns all long flags in `text`. */
export function flagsOf(text: string): string[] {
  return text.match(FLAG) ?? [];
}
