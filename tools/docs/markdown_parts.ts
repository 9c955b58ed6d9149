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
 * Replaces the section that `command` generates with `text` and returns the updated page.
 *
 * @throws Error if the section's begin or end marker is missing.
 */
export function replaceGeneratedSection(page: string, command: string, text: string): string {
  const begin = `<!-- begin: made by ${command} -->`;
  const end = `<!-- end: made by ${command} -->`;
  const from = page.indexOf(begin);
  const to = page.indexOf(end);
  if (from < 0 || to < from) {
    throw new Error(`cannot update tables: missing marker "${begin}" or "${end}"`);
  }
  return `${page.slice(0, from + begin.length)}\n\n${text}\n\n${page.slice(to)}`;
}
