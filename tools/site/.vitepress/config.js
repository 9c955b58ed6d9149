// `npm run docs` (tools/docs/site.ts) fills content/ before it starts VitePress.
import { readFileSync } from "node:fs";

const { sections, repositoryUrl } = JSON.parse(
  readFileSync(new URL("../content/site.json", import.meta.url), "utf8"),
);

const SEARCH_INDEX = "/@localSearchIndex";

const pagesOf = (item) => item.items?.flatMap(pagesOf) ?? [item];

/** Each section's title, as a link to its first page. */
const overview = sections.map((section) => ({ ...pagesOf(section)[0], text: section.text }));

/** Maps a page to the sidebar of its section. The home page and the index list all sections. */
const sidebar = Object.fromEntries([
  ...sections.flatMap((section) =>
    pagesOf(section).map(({ link }) => [link, [section, { text: "All pages", link: "/docs/" }]]),
  ),
  // Among paths of equal depth, VitePress takes the first that matches, so this must come last.
  ["/", [{ text: "Documentation", link: "/docs/", items: overview }]],
]);

export default {
  title: "hearsay",
  description: "Watch, break and measure gossip protocols.",
  lang: "en-US",
  srcDir: "content",
  // The guides mention the pages that the commands serve.
  ignoreDeadLinks: "localhostLinks",
  transformHead: ({ siteData }) => [["link", { rel: "icon", href: `${siteData.base}favicon.svg` }]],
  // The search index and the API pages are large, but each is loaded only when it is needed.
  vite: {
    build: { chunkSizeWarningLimit: 2000 },
    // VitePress' search refers to its index by a URL that it does not resolve, so Vite would warn.
    plugins: [{ name: "search-index", resolveId: (id) => (id === SEARCH_INDEX ? id : undefined) }],
  },
  markdown: {
    theme: { light: "github-light-high-contrast", dark: "github-dark-high-contrast" },
    // Use GitHub's anchors, so that a link to a heading works in both places.
    anchor: {
      slugify: (heading) =>
        heading
          .trim()
          .toLowerCase()
          .replaceAll(/[^\p{L}\p{N}\s_-]/gu, "")
          .replaceAll(/\s/g, "-"),
    },
  },
  themeConfig: {
    logo: { src: "/favicon.svg", alt: "" },
    search: { provider: "local", options: { detailedView: true } },
    outline: [2, 3],
    nav: [
      ...overview
        .filter(({ link }) => link.endsWith("/tutorial.md"))
        .map((item) => ({ ...item, activeMatch: item.link.replace("tutorial.md", "") })),
      { text: "Reference", link: "/commands", activeMatch: "^/(commands|api)" },
      { text: "Playground", link: "/docs/playground.html" },
    ],
    socialLinks: repositoryUrl && [{ icon: "github", link: repositoryUrl }],
    sidebar,
  },
};
