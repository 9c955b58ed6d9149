import { expect, it } from "vitest";

import { withoutDeadLinks } from "../../tools/links.ts";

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
