/**
 * Renders self-contained HTML pages that work offline. All pages have the same header, favicon and
 * link to the documentation. A Content Security Policy allows only the page's own script and style,
 * so run data cannot execute as code.
 *
 * @module
 */
import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { PACKAGE_ROOT } from "../../lib/platform/paths.ts";
import { type Html, html, markup } from "./html.ts";

/** The name of each page in the header, and the guide that describes the page. */
export const PAGES = {
  run: { name: "Live run", guide: "docs/robots/run.md" },
  runReport: { name: "Run report", guide: "docs/robots/run.md" },
  simulationReport: { name: "Simulation report", guide: "docs/lab/simulate.md" },
  experiment: { name: "Experiment", guide: "docs/lab/experiments.md" },
  playground: { name: "Playground", guide: "docs/lab/playground.md" },
  results: { name: "Test results", guide: "docs/workbench/workloads.md" },
  testReport: { name: "Test report", guide: "docs/workbench/workloads.md" },
  checkReport: { name: "Check report", guide: "docs/workbench/check.md" },
  mesh: { name: "Mesh dashboard", guide: "docs/mesh/monitoring.md" },
  scores: { name: "Scores", guide: "docs/mesh/examples.md" },
  chat: { name: "Chat observer", guide: "docs/mesh/examples.md" },
  error: { name: "Error", guide: "docs/README.md" },
} as const;

export type PageKind = keyof typeof PAGES;

export interface PageParts {
  readonly kind: PageKind;
  /** Title of the browser tab, which is followed by the project's name. */
  readonly title: string;
  readonly main: Html;
  /** CSS appended to the shared style sheet. */
  readonly style?: string;
  readonly script?: string;
  /** Hidden HTML elements that contain data for the page's script. */
  readonly data?: readonly Html[];
  /** Additional or replacement Content Security Policy directives, by name. */
  readonly allowed?: Readonly<Record<string, string>>;
}

/** Style sheet shared by all pages. */
export const STYLE: string = readFileSync(new URL("style.css", import.meta.url), "utf8");

/** The favicon and the logo in the header. docs/images/favicon.svg is a copy for the site. */
const ICON = `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 32 32"><rect width="32" height="32" rx="7" fill="#1967d2"/><path d="M9 22 16 9l7 13" fill="none" stroke="#fff" stroke-width="2"/><g fill="#fff" stroke="#fff" stroke-width="2"><circle cx="16" cy="9" r="3.5"/><circle cx="8.5" cy="22.5" r="3.5"/><circle cx="23.5" cy="22.5" r="3.5" fill="#1967d2"/></g></svg>`;

const ICON_URL = `data:image/svg+xml,${encodeURIComponent(ICON)}`;

const { homepage: HOMEPAGE } = JSON.parse(
  readFileSync(join(PACKAGE_ROOT, "package.json"), "utf8"),
) as { readonly homepage?: string };

/**
 * Renders a complete page.
 *
 * @param homepage URL of the documentation site, by default the `homepage` in package.json. Without
 *   one, the link to the documentation leads to a footer that names the page's guide.
 */
export function renderDocument(parts: PageParts, homepage = HOMEPAGE): string {
  const { kind, title, script, main, data = [], allowed } = parts;
  const { name, guide } = PAGES[kind];
  const style = STYLE + (parts.style ?? "");
  const directives = {
    "default-src": "'none'",
    ...(script !== undefined && { "script-src": `'${hash(script)}'` }),
    "style-src": `'${hash(style)}'`,
    "img-src": "data:",
    "base-uri": "'none'",
    "form-action": "'none'",
    ...allowed,
  };
  const policy = Object.entries(directives).map((directive) => directive.join(" "));
  const head = html`<!doctype html>
    <html lang="en">
      <head>
        <meta charset="utf-8" />
        <meta http-equiv="Content-Security-Policy" content="${markup(policy.join("; "))}" />
        <meta name="viewport" content="width=device-width, initial-scale=1" />
        <meta name="color-scheme" content="light dark" />
        <title>${title} · hearsay</title>
        <link rel="icon" href="${ICON_URL}" />
     `.text;
  const docsUrl = homepage === undefined ? "#docs" : guideUrl(homepage, guide);
  const header = html`<header id="masthead">
    <span aria-hidden="true">${markup(ICON.replace(/ xmlns="[^"]*"/, ""))}</span>
    <strong>hearsay</strong> <span>${name}</span>
    <a id="docs-link" href="${docsUrl}">Documentation</a>
  </header>`;
  const footer = html`<footer id="docs" tabindex="-1">
    The guide to this page is <code>${guide}</code>, in hearsay's repository and package. In a
    clone, <code>npm run docs</code> serves all guides, with search.
  </footer>`;
  const body = [header, main, ...(homepage === undefined ? [footer] : []), ...data];
  return `${head}
<style>${style}</style>
</head>
<body>
${body.map(({ text }) => text).join("\n")}
${script === undefined ? "" : `<script>${script}</script>`}
</body>
</html>
`;
}

/** Renders the page that a browser gets instead of the one that it asked for. */
export function renderErrorPage(headline: string, advice: Html): string {
  const main = html`<main>
    <h1>${headline}</h1>
    <p>${advice}</p>
  </main>`;
  return renderDocument({ kind: "error", title: headline, main });
}

export const NOT_FOUND_PAGE: string = renderErrorPage(
  "Not found",
  html`There is no page at this address. <a href="/">Go to the start page</a>.`,
);

function guideUrl(homepage: string, guide: string): string {
  const page = guide.replace(/README\.md$/, "").replace(/\.md$/, ".html");
  return `${homepage.replace(/\/*(#.*)?$/, "")}/${page}`;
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
