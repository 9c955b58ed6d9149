/**
 * Converts the project's files to the Markdown pages of the documentation site. Until the
 * repository has a web address, the examples, source files and directories that a guide links to
 * become pages too.
 *
 * @module
 */
import { existsSync, readdirSync, readFileSync, statSync } from "node:fs";
import { join, posix } from "node:path";
import { findFiles, ROOT } from "../entries.ts";
import { rewriteLinks, withoutDeadLinks } from "../links.ts";

/** The pages for users. Those for contributors would only get in the way of a search. */
export const GUIDES: readonly string[] = findFiles([
  "README.md",
  "CHANGELOG.md",
  "docs/**/*.md",
]).filter((page) => !page.startsWith("docs/contributing/"));

export const PICTURES: readonly string[] = findFiles("docs/**/*.{svg,png,jpg}");

const PUBLISHED = new Set([...GUIDES, ...PICTURES]);

/** Keeps a page that is only the target of a link out of the search and the reading order. */
const UNLISTED = "---\nsearch: false\nprev: false\nnext: false\n---\n\n";

/** Languages by file extension, where the highlighter does not know the extension itself. */
const LANGUAGES: Readonly<Record<string, string>> = { mjs: "js", env: "dotenv", "": "text" };

/**
 * Returns the Markdown of some guides and of all unlisted pages that they lead to, by path on the
 * site.
 *
 * @param repositoryUrl If it is known, links to other files point there instead.
 */
export function sitePages(
  guides: readonly string[],
  repositoryUrl: string | undefined,
): Map<string, string> {
  const pages = new Map<string, string>();
  // The loop also visits the paths that it adds.
  const paths = new Set(guides);
  for (const source of paths) {
    let markdown = markdownOf(source);
    if (repositoryUrl !== undefined)
      markdown = withoutDeadLinks(markdown, source, (path) => PUBLISHED.has(path), repositoryUrl);
    markdown = rewriteLinks(markdown, source, ({ link, path, fragment }) => {
      // VitePress reports a link to a missing file.
      if (PICTURES.includes(path) || !existsSync(join(ROOT, path))) return link;
      const target = sourceOf(path);
      if (!PUBLISHED.has(target)) paths.add(target);
      return `/${pagePathOf(target)}${fragment}`;
    });
    pages.set(pagePathOf(source), (PUBLISHED.has(source) ? "" : UNLISTED) + markdown);
  }
  return pages;
}

/** Returns the path of the page for a file, or for a directory whose path ends in a slash. */
export function pagePathOf(source: string): string {
  // VitePress ignores hidden files and directories.
  const path = source
    .replaceAll(/(?<=^|\/)\./g, "_")
    .replace(/(?<=^|\/)(README\.md)?$/, "index.md");
  return path.endsWith(".md") ? path : `${path}.md`;
}

/** Like GitHub, shows a directory's README.md if it has one. */
function sourceOf(path: string): string {
  if (!statSync(join(ROOT, path)).isDirectory()) return path;
  const readme = posix.join(path, "README.md");
  return existsSync(join(ROOT, readme)) ? readme : posix.join(path, "/");
}

function markdownOf(source: string): string {
  const title = `# \`${source}\`\n\n`;
  if (source.endsWith("/")) return title + listingOf(source);
  const text = readFileSync(join(ROOT, source), "utf8");
  if (source.endsWith(".md")) return text;
  const extension = posix.extname(source).slice(1);
  const longestRun = Math.max(2, ...(text.match(/`+/g) ?? []).map(({ length }) => length));
  const fence = "`".repeat(longestRun + 1);
  return `${title}${fence}${LANGUAGES[extension] ?? extension}\n${text.trimEnd()}\n${fence}\n`;
}

/** Lists a directory, with links to its code. Data can be large or binary. */
function listingOf(directory: string): string {
  return readdirSync(join(ROOT, directory))
    .map((name) => (/\.(ts|mjs|md)$/.test(name) ? `- [\`${name}\`](${name})` : `- \`${name}\``))
    .join("\n");
}
