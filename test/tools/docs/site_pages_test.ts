import { readFileSync } from "node:fs";
import { join, posix } from "node:path";
import { expect, it } from "vitest";

import { GUIDES, pagePathOf, PICTURES, sitePages } from "../../../tools/docs/site_pages.ts";
import { ROOT } from "../../../tools/entries.ts";

const read = (path: string): string => readFileSync(join(ROOT, path), "utf8");

/** Finds the addresses of links and images without the help of the code under test. */
function linksOf(markdown: string): string[] {
  const prose = markdown.replaceAll(/^(```+)[^]*?^\1/gm, "").replaceAll(/`[^`\n]+`/g, "code");
  return prose.match(/(?<=\]\()[^)\s]+(?=\))/g) ?? [];
}

it.each([undefined, "https://example.com/r"])(
  "keeps every link of every guide, and each resolves, if the repository is %s",
  (repositoryUrl) => {
    const pages = sitePages(GUIDES, repositoryUrl);
    for (const guide of GUIDES)
      expect(linksOf(pages.get(pagePathOf(guide))!), guide).toHaveLength(
        linksOf(read(guide)).length,
      );
    const targets = [...pages].flatMap(([page, markdown]) =>
      linksOf(markdown)
        .filter((link) => !/^([a-z]+:|#)/.test(link))
        .map((link) => posix.resolve("/", posix.dirname(page), link.split("#")[0]!).slice(1)),
    );
    expect(targets.length).toBeGreaterThan(300);
    expect(targets.filter((path) => !pages.has(path) && !PICTURES.includes(path))).toEqual([]);
    expect(pages.size > GUIDES.length).toBe(repositoryUrl === undefined);
  },
);

it("shows a linked file whole, and the files of a linked directory", () => {
  const pages = sitePages(["README.md"], undefined);
  for (const path of ["docs/examples/forward.mjs", "robots/protocols/mod.ts", "LICENSE"])
    expect(pages.get(`${path}.md`)).toContain(read(path));
  expect(pages.get("robots/protocols/index.md")).toContain("(/robots/protocols/mod.ts.md)");
});
