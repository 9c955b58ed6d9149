/**
 * Serves or builds the documentation site. VitePress reads tools/site/content/, which this script
 * fills with the project's Markdown, the playground, and references generated from `--help` and the
 * docstrings.
 *
 * @module
 */
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { cpSync, mkdirSync, readFileSync, rmSync, watchFile, writeFileSync } from "node:fs";
import { dirname, join, posix } from "node:path";
import { Command } from "commander";
import { type Address, bindAddress, LOOPBACK } from "../../cli/shared/values.ts";
import { writeDeclarations } from "../build.ts";
import { ENTRY_SOURCES, installTool, MANIFEST, ROOT, withPublicImports } from "../entries.ts";
import { REPOSITORY_URL } from "../links.ts";
import { buildPlayground, PLAYGROUND } from "./playground.ts";
import { GUIDES, pagePathOf, PICTURES, sitePages } from "./site_pages.ts";

/** An entry of VitePress' sidebar. */
interface SidebarItem {
  readonly text: string;
  readonly link?: string;
  readonly items?: SidebarItem[];
}

const PORT_DEFAULT = 5173;
const SITE = join(ROOT, "tools/site");
const CONTENT = join(SITE, "content");
const INDEX = "docs/README.md";
/** The page that says how to open the playground. On the site, it also links to the playground. */
const PLAYGROUND_GUIDE = "docs/lab/playground.md";

const flags = new Command("npm run docs --")
  .description("Serve the documentation site on this machine.")
  .option("--build", "write the site to tools/site/.vitepress/dist instead")
  .option("--base <path>", "path under which the site is hosted", "/")
  .option(
    "--bind <address>",
    `address of the site: HOST:PORT, HOST or PORT (default: ${PORT_DEFAULT})`,
    bindAddress(PORT_DEFAULT),
  )
  .parse()
  .opts<{ build?: true; base: string; bind?: Address }>();

installTool(SITE, "the site generator");
console.error("Generating the API and command references…");
rmSync(CONTENT, { recursive: true, force: true });
copyPages(GUIDES);
for (const picture of PICTURES) cpSync(join(ROOT, picture), join(CONTENT, picture));
// VitePress copies public/ as it is. The playground's header links back to its guide.
const playground = await buildPlayground();
write(
  `public/${PLAYGROUND}`,
  playground.replace(/(id="docs-link"\s+href=")[^"]*/, "$1lab/playground.html"),
);
cpSync(join(ROOT, "docs/images/favicon.svg"), join(CONTENT, "public/favicon.svg"));
write("commands.md", commandReference());
const reference = [{ text: "Commands", link: "/commands.md" }, ...writeApiReference()];
const sections = [...sectionsOf(read(INDEX)), { text: "Commands and API", items: reference }];
write("site.json", JSON.stringify({ sections, repositoryUrl: REPOSITORY_URL }));

if (!flags.build)
  for (const guide of GUIDES) watchFile(join(ROOT, guide), () => copyPages([guide]));
const base = posix.join("/", flags.base, "/");
const { host, port } = flags.bind ?? { host: LOOPBACK, port: PORT_DEFAULT };
const mode = flags.build ? ["build"] : ["dev", "--host", host || "0.0.0.0", "--port", `${port}`];
const vitepress = spawn(
  process.execPath,
  ["node_modules/vitepress/bin/vitepress.js", ...mode, "--base", base],
  // With a terminal as its input, VitePress would take Ctrl-C as a key, so no signal would arrive.
  { cwd: SITE, stdio: ["ignore", "inherit", "inherit"] },
);
// VitePress has nothing to save, and its orderly shutdown can hang while it optimizes dependencies.
for (const signal of ["SIGINT", "SIGTERM"] as const)
  process.on(signal, () => vitepress.kill("SIGKILL"));
const [code] = (await once(vitepress, "exit")) as [number | null];
process.exit(code ?? (flags.build ? 1 : 0));

function copyPages(guides: readonly string[]): void {
  const link = `\n\n**[Open the playground](/${PLAYGROUND})**\n`;
  for (const [path, markdown] of sitePages(guides, REPOSITORY_URL))
    write(path, path === PLAYGROUND_GUIDE ? markdown.replace("\n", link) : markdown);
}

/** Reads the headings of the index, and the first link of each item below them. */
function sectionsOf(index: string): SidebarItem[] {
  const result: SidebarItem[] = [];
  let items: SidebarItem[] = [];
  for (const line of index.split("\n")) {
    const [, level, heading] = /^(###?) (.*)/.exec(line) ?? [];
    const [, text, link] = /^[-|] \[([^\]]+)\]\(([^)]+)\)/.exec(line) ?? [];
    if (heading !== undefined) {
      items = [];
      if (level === "##") result.push({ text: heading, items });
      else result.at(-1)!.items!.push({ text: heading, items });
    } else if (text !== undefined) {
      items.push({ text, link: `/${pagePathOf(posix.join("docs", link!))}` });
    }
  }
  return result;
}

function commandReference(): string {
  const intro = "This page has the output of `hearsay help COMMAND` for every command.";
  return [`# Commands\n\n${intro}`, ...helpSections([])].join("\n\n");
}

/** Returns a section with the help of a command, followed by those of its subcommands. */
function helpSections(words: readonly string[]): string[] {
  const args = [join(ROOT, "bin/hearsay.mjs"), ...words, "--help"];
  const env = { PATH: process.env["PATH"], NO_COLOR: "1" };
  const help = execFileSync(process.execPath, args, { encoding: "utf8", env });
  const list = words.length === 0 ? help : (/^Commands:\n(.+\n)+/m.exec(help)?.[0] ?? "");
  const names = list.match(/(?<=^ {2})(?!hearsay |help |np[mx] )[a-z]+(?= )/gm) ?? [];
  return [
    `## ${["hearsay", ...words].join(" ")}\n\n\`\`\`text\n${help}\`\`\``,
    ...names.flatMap((name) => helpSections([...words, name])),
  ];
}

/** Writes one page per entry point from the declarations that the package ships. */
function writeApiReference(): SidebarItem[] {
  const types = join(SITE, ".cache/types");
  writeDeclarations(types);
  const entries = Object.entries(ENTRY_SOURCES).map(([entry, source]) => {
    const name = posix.join(MANIFEST.name, entry);
    // TypeDoc names a module after its file, unless the module's comment gives a name.
    const comment = withPublicImports(source, read(source)).split("@module")[0]!;
    const file = join(types, `${posix.basename(name)}.d.ts`);
    const target = source.replace(/ts$/, "js");
    writeFileSync(file, `${comment}@module ${name}\n */\nexport * from "${target}";\n`);
    return { name, file };
  });
  const files = entries.map(({ file }) => file);
  execFileSync(process.execPath, ["node_modules/typedoc/bin/typedoc", ...files], {
    cwd: SITE,
    stdio: "inherit",
  });
  return entries.map(({ name }) => ({ text: name, link: `/api/${name}.md` }));
}

function read(path: string): string {
  return readFileSync(join(ROOT, path), "utf8");
}

function write(path: string, text: string): void {
  mkdirSync(dirname(join(CONTENT, path)), { recursive: true });
  writeFileSync(join(CONTENT, path), text);
}
