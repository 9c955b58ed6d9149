/**
 * HTML templates that escape interpolated values. Pages include untrusted node output, so all
 * markup that contains data must be built with this module.
 *
 * @module
 */
import { splitAtRightToLeft } from "./client/direction.ts";

/** Trusted markup. Create instances with {@linkcode html} or {@linkcode markup}. */
export class Html {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

/** A template value. `undefined` and `false` render as the empty string. */
export type HtmlPart = Html | string | number | undefined | false | readonly HtmlPart[];

/**
 * Builds markup from a tagged template, escaping its values. Attribute values must be
 * double-quoted.
 *
 * @example
 * ```ts
 * import { html } from "./html.ts";
 * console.log(html`<p title="${'"'}">${"<b>"}</p>`.text); // <p title="&quot;">&lt;b&gt;</p>
 * ```
 */
export function html(strings: TemplateStringsArray, ...parts: readonly HtmlPart[]): Html {
  const pieces = strings.map((text, i) => text + (i < parts.length ? textOf(parts[i]) : ""));
  return new Html(pieces.join(""));
}

/**
 * Marks a string as trusted markup, without escaping it. Never call this with untrusted data, such
 * as a node's output.
 */
export function markup(text: string): Html {
  return new Html(text);
}

/** Escapes a text that contains JSON, so that each of its strings keeps its own direction. */
export function jsonText(text: string): Html {
  return html`${splitAtRightToLeft(text).map((part, i) => (i % 2 === 0 ? part : html`<bdi>${part}</bdi>`))}`;
}

/** Control characters (except newline and tab) and bidirectional formatting characters. */
const HIDDEN = /(?![\n\t])[\p{Cc}\u200e\u200f\u202a-\u202e\u2066-\u2069]/gu;

const ENTITIES: Readonly<Record<string, string>> = {
  "&": "&amp;",
  "<": "&lt;",
  ">": "&gt;",
  '"': "&quot;",
  "'": "&#39;",
};

/** Escapes text for HTML or XML content and quoted attribute values. */
export function escapeXml(text: string): string {
  return text.replaceAll(/[&<>"']/g, (character) => ENTITIES[character]!);
}

function textOf(part: HtmlPart): string {
  if (part === undefined || part === false) return "";
  if (part instanceof Html) return part.text;
  if (typeof part === "object") return part.map(textOf).join("");
  return escapeXml(String(part)).replaceAll(
    HIDDEN,
    (character) => `\\u{${character.codePointAt(0)!.toString(16)}}`,
  );
}
