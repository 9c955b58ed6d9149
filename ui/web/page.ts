/**
 * Renders self-contained HTML pages that work offline. A Content Security Policy allows only the
 * page's own script and style, so run data cannot execute as code.
 *
 * @module
 */
import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { type Html, html, markup } from "./html.ts";

export interface PageParts {
  readonly title: string;
  /** CSS appended to the shared style sheet. */
  readonly style: string;
  readonly script: string;
  readonly main: Html;
  /** Hidden HTML elements that contain data for the page's script. */
  readonly data: readonly Html[];
  /** Additional Content Security Policy directives, such as `worker-src blob:`. */
  readonly allowed?: string;
}

/** Style sheet shared by all pages. */
export const STYLE: string = readFileSync(new URL("style.css", import.meta.url), "utf8");

export function renderDocument(parts: PageParts): string {
  const { title, script, main, data, allowed } = parts;
  const style = STYLE + parts.style;
  const policy = [
    "default-src 'none'",
    `script-src '${hash(script)}'`,
    `style-src '${hash(style)}'`,
    ...(allowed === undefined ? [] : [allowed]),
    "base-uri 'none'",
    "form-action 'none'",
  ].join("; ");
  const head = html`<!doctype html>
    <html lang="en">
      <head>
        <meta charset="utf-8" />
        <meta http-equiv="Content-Security-Policy" content="${markup(policy)}" />
        <meta name="viewport" content="width=device-width, initial-scale=1" />
        <meta name="color-scheme" content="light dark" />
        <title>${title}</title>
     `.text;
  return `${head}
<style>${style}</style>
</head>
<body>
${main.text}
${data.map(({ text }) => text).join("\n")}
<script>${script}</script>
</body>
</html>
`;
}

/**
 * Embeds text in a non-executable `<script>` element.
 *
 * @throws Error if the text could break out of the element.
 */
export function dataElement(attributes: string, text: string): Html {
  if (/<\/script|<!--/i.test(text)) {
    throw new Error("cannot embed data in the page: it contains '</script' or '<!--'");
  }
  return markup(`<script type="application/octet-stream" ${attributes}>${text}</script>`);
}

/** Returns the Content Security Policy hash of an inline script or style. */
export function hash(text: string): string {
  return `sha256-${createHash("sha256").update(text).digest("base64")}`;
}
