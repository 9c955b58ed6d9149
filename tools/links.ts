/**
 * Adapts the relative links of Markdown pages that are published without the rest of the
 * repository: in a package or on the documentation site.
 *
 * @module
 */
import { posix } from "node:path";
import { MANIFEST } from "./entries.ts";

export interface RelativeLink {
  /** The address as it is written. */
  readonly link: string;
  /** Path of the target from the project root. */
  readonly path: string;
  /** Empty, or the end of the address from its `#`. */
  readonly fragment: string;
  readonly isImage: boolean;
}

/** Matches a code block, a code span, or an inline link or image whose text may be an image. */
const CODE_OR_LINK =
  /^(```+)[^]*?^\1|`[^`\n]+`|(!?)\[((?:!\[[^\]]*\]\([^)]*\)|`[^`]*`|[^[\]`])*)\]\(([^)\s]+)\)/gm;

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
  return rewriteLinks(markdown, page, ({ link, path, fragment, isImage }) =>
    isPublished(path)
      ? link
      : repositoryUrl && `${repositoryUrl}/${isImage ? "raw" : "blob"}/HEAD/${path}${fragment}`,
  );
}

/**
 * Replaces the address of each relative link and image outside of code.
 *
 * @param urlOf Returns the new address, or `undefined` to keep only the text of a link.
 */
export function rewriteLinks(
  markdown: string,
  page: string,
  urlOf: (link: RelativeLink) => string | undefined,
): string {
  return markdown.replaceAll(
    CODE_OR_LINK,
    (match, _, image: string, text: string, link?: string) => {
      if (link === undefined) return match;
      const [path = "", fragment = ""] = posix
        .join(page.replace(/[^/]*$/, ""), link)
        .split(/(#.*)/);
      const label = rewriteLinks(text, page, urlOf);
      const isImage = image !== "";
      const url = /^([a-z]+:|#)/.test(link) ? link : urlOf({ link, path, fragment, isImage });
      if (url === undefined || label === "") return isImage ? "" : label;
      return `${image}[${label}](${url})`;
    },
  );
}
