/**
 * Adapts the relative links of Markdown pages that are published without the rest of the
 * repository: in a package or on the documentation site.
 *
 * @module
 */
import { posix } from "node:path";
import { MANIFEST } from "./entries.ts";

/** Matches a code block, a code span, or an inline link or image whose text may be an image. */
const CODE_OR_LINK =
  /^```[^]*?^```|`[^`\n]+`|(!?)\[((?:!\[[^\]]*\]\([^)]*\)|`[^`]*`|[^[\]`])*)\]\(([^)\s]+)\)/gm;

/** The repository's web address, or `undefined` until package.json has a `repository`. */
export const REPOSITORY_URL: string | undefined = repositoryUrlOf(MANIFEST.repository);

/**
 * Converts the `repository` of package.json to a web address.
 *
 * @throws Error if it does not have the form that the release workflow requires.
 */
export function repositoryUrlOf(repository: typeof MANIFEST.repository): string | undefined {
  if (repository === undefined) return undefined;
  const [, url] = /^git\+(https:\/\/.+)\.git$/.exec(repository.url) ?? [];
  if (url !== undefined) return url;
  const expected = '{ "type": "git", "url": "git+https://HOST/OWNER/NAME.git" }';
  throw new Error(`repository in package.json must have the form ${expected}`);
}

/**
 * Rewrites the links to files that are not published with a page. They point to the repository if
 * its address is known. Otherwise, a link becomes plain text and an image is left out.
 *
 * @param page Path of the page from the project root.
 * @param isPublished Tells whether a path from the project root is published with the page.
 * @param repositoryUrl Normally {@linkcode REPOSITORY_URL}.
 */
export function withoutDeadLinks(
  markdown: string,
  page: string,
  isPublished: (path: string) => boolean,
  repositoryUrl: string | undefined,
): string {
  return markdown.replaceAll(CODE_OR_LINK, (match, image: string, text: string, link?: string) => {
    if (link === undefined) return match;
    const target = posix.join(posix.dirname(page), link);
    const label = withoutDeadLinks(text, page, isPublished, repositoryUrl);
    const url =
      /^([a-z]+:|#)/.test(link) || isPublished(target.split("#")[0]!)
        ? link
        : repositoryUrl && `${repositoryUrl}/${image === "" ? "blob" : "raw"}/HEAD/${target}`;
    if (url === undefined || label === "") return image === "" ? label : "";
    return `${image}[${label}](${url})`;
  });
}
