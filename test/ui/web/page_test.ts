/** Tests the header, favicon and documentation link that all pages share. */
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { parseHTML } from "linkedom";
import { expect, test } from "vitest";

import { PACKAGE_ROOT } from "../../../lib/platform/paths.ts";
import { html } from "../../../ui/web/html.ts";
import { type PageKind, PAGES, renderDocument } from "../../../ui/web/page.ts";

function render(kind: PageKind, homepage?: string): string {
  return renderDocument({ kind, title: "A page", main: html`<main></main>` }, homepage);
}

function attributeOf(page: string, selector: string, name: string): string {
  return parseHTML(page).document.querySelector(selector)!.getAttribute(name)!;
}

test.each(Object.keys(PAGES) as PageKind[])("the %s page names a guide that exists", (kind) => {
  const { guide } = PAGES[kind];
  expect(existsSync(join(PACKAGE_ROOT, guide))).toBe(true);
  expect(render(kind)).toContain(guide.replace(/(README)?\.md$/, ""));
  expect(render(kind)).not.toContain(PACKAGE_ROOT);
});

test.each(["https://example.com/site", "https://example.com/site/#readme"])(
  "links to the guide on the site if the homepage is %s",
  (homepage) => {
    const href = attributeOf(render("mesh", homepage), "#docs-link", "href");
    expect(href).toBe("https://example.com/site/docs/mesh/monitoring.html");
  },
);

test("has the same favicon as the site, and a policy that allows it", () => {
  const page = render("mesh");
  const icon = readFileSync(join(PACKAGE_ROOT, "docs/images/favicon.svg"), "utf8").trim();
  expect(attributeOf(page, "link[rel=icon]", "href")).toBe(
    `data:image/svg+xml,${encodeURIComponent(icon)}`,
  );
  expect(attributeOf(page, "meta[http-equiv]", "content")).toContain("img-src data:");
});
