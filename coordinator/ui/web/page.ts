/**
 * A page that needs nothing else: no server, no network. A policy names its script and its style, so nothing
 * that a run has written can become a program.
 *
 * @module
 */
import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { type Html, html, markup } from "./html.ts";

export interface PageParts {
  readonly title: string;
  /** Besides that of all pages. */
  readonly style: string;
  readonly script: string;
  readonly main: Html;
  /** What the script reads: elements without a look of their own. */
  readonly data: readonly Html[];
  /** What the policy allows besides: `worker-src blob:`. */
  readonly allowed?: string;
}

/** What all pages share. */
export const STYLE: string = readFileSync(new URL("style.css", import.meta.url), "utf8");

export function renderedPage(parts: PageParts): string {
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

/** Text for the page's script: whatever has no end of a script in it. */
export function dataElement(attributes: string, text: string): Html {
  if (/<\/script|<!--/i.test(text)) {
    throw new Error(
      "cannot put data into a page because they must not contain the end of a script",
    );
  }
  return markup(`<script type="application/octet-stream" ${attributes}>${text}</script>`);
}

/** What a policy names a script or a style by. */
export function hash(text: string): string {
  return `sha256-${createHash("sha256").update(text).digest("base64")}`;
}
