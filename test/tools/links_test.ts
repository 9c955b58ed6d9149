import { expect, it } from "vitest";

import { repositoryUrlOf, withoutDeadLinks } from "../../tools/links.ts";

const PAGE = [
  "[kept](b.md#x) [top](#top) [web](https://example.com/a) [`a[0]`](../lib/a.ts)",
  "[![picture](p.png)](b.md) `[code](c.md)`",
].join("\n");

const isPublished = (path: string): boolean => path === "docs/b.md";

it("points links to unpublished files at the repository", () => {
  expect(withoutDeadLinks(PAGE, "docs/a.md", isPublished, "https://example.com/r")).toBe(
    PAGE.replace("../lib", "https://example.com/r/blob/HEAD/lib").replace(
      "p.png",
      "https://example.com/r/raw/HEAD/docs/p.png",
    ),
  );
});

it("removes links to unpublished files if the repository's address is unknown", () => {
  expect(withoutDeadLinks(PAGE, "docs/a.md", isPublished, undefined)).toBe(
    "[kept](b.md#x) [top](#top) [web](https://example.com/a) `a[0]`\n `[code](c.md)`",
  );
});

it("leaves an unclosed bracket before many code spans as it is", () => {
  const page = `[${" `a`".repeat(100)}`;
  expect(withoutDeadLinks(page, "docs/a.md", isPublished, undefined)).toBe(page);
});

it("rejects a repository that would yield dead links", () => {
  expect(repositoryUrlOf({ url: "git+https://example.com/r.git" })).toBe("https://example.com/r");
  for (const repository of ["owner/name", { url: "git+ssh://git@example.com/r.git" }])
    expect(() => repositoryUrlOf(repository as never)).toThrow("must have the form");
});
