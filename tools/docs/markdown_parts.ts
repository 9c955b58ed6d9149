/**
 * Helpers for the generated sections of Markdown pages.
 *
 * @module
 */

export function markdownTable(
  header: readonly string[],
  rows: readonly (readonly string[])[],
): string {
  return [formatRow(header), `|${"---|".repeat(header.length)}`, ...rows.map(formatRow)].join("\n");
}

function formatRow(cells: readonly string[]): string {
  return `| ${cells.join(" | ")} |`;
}

/**
 * Returns `page` with the section between the begin and end markers of `command` replaced by
 * `text`.
 *
 * @throws Error if a marker is missing.
 */
export function replaceGeneratedSection(page: string, command: string, text: string): string {
  const begin = `<!-- begin: made by ${command} -->`;
  const end = `<!-- end: made by ${command} -->`;
  const [from, to] = [page.indexOf(begin), page.indexOf(end)];
  if (from < 0 || to < from) {
    throw new Error(`cannot update tables: missing marker "${begin}" or "${end}"`);
  }
  return `${page.slice(0, from + begin.length)}\n\n${text}\n\n${page.slice(to)}`;
}
