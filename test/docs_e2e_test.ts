/**
 * Tests that the links, commands, options, environment variables, scripts and examples in the
 * documentation match the code.
 */
import { execFile } from "node:child_process";
import { existsSync, globSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import type { Command } from "commander";
import { beforeAll, describe, expect, it } from "vitest";

import { describeRule } from "../lib/faults/describe.ts";
import { examplePlan } from "./support/example_plan.ts";
import { examplesOf, normalizeOutput } from "./support/examples.ts";
import { tempDirectory } from "./support/hearsay.ts";
import {
  anchorsOf,
  blocksOf,
  codeOf,
  commandLinesOf,
  flagsOf,
  linksOf,
} from "./support/markdown.ts";
import { createProgram } from "../cli/main.ts";
import { VERSION } from "../lib/platform/version.ts";
import { SOURCES } from "./support/architecture.ts";
import { byTier } from "./support/runs.ts";
import { shellHazardsOf } from "./support/shell_hazards.ts";
import { PUBLIC_MODULES } from "../tools/entries.ts";

const ROOT = join(import.meta.dirname, "..");

/** Timeout for running one example. */
const EXAMPLE_TIMEOUT_MS = 120_000;

/** Flags in the guides that belong to other programs, or are placeholders. */
const OTHER_FLAGS = [
  "--build",
  "--env",
  "--force-recreate",
  "--listen-timeout",
  "--missed",
  "--retry",
  "--scale",
  "--some-name",
  "--user",
  "--volumes",
];

const pages = globSync(["*.md", "{bench,cli,mesh}/*.md", "docs/**/*.md"], { cwd: ROOT });
const sourcePaths = globSync(`{${SOURCES.join()}}/**/*.ts`, { cwd: ROOT });
const sources = [...sourcePaths, ...globSync(["bin/*.mjs", "vitest.config.ts"], { cwd: ROOT })]
  .map(read)
  .join();

/** Returns the flags that a command and its subcommands accept. */
function flagsOfCommand({ options, commands }: Command): string[] {
  return ["--help", ...options.map(({ long }) => long!), ...commands.flatMap(flagsOfCommand)];
}

function read(path: string): string {
  return readFileSync(join(ROOT, path), "utf8");
}

describe.each(pages)("%s", (page) => {
  // The first column of the changelog names what no longer exists.
  const text = page === "CHANGELOG.md" ? read(page).replaceAll(/^\|[^|]*/gm, "") : read(page);

  it("has no broken links", () => {
    const broken = linksOf(text).filter((link) => {
      if (/^[a-z]+:/.test(link)) return false;
      const [path = "", anchor] = link.split("#");
      const target = path === "" ? page : join(dirname(page), path);
      if (!existsSync(join(ROOT, target))) return true;
      return anchor !== undefined && !anchorsOf(read(target)).includes(anchor);
    });
    expect(broken).toEqual([]);
  });

  it("has only commands that can be pasted into bash and zsh", () => {
    const inline = text.match(/(?<=`)(npx|npm|node|hearsay|docker|curl|redis-cli) [^`\n]+(?=`)/g);
    const scripts = [...blocksOf(text, ["sh", "bash", "shell"]), ...(inline ?? [])];
    expect(scripts.flatMap(shellHazardsOf)).toEqual([]);
  });

  it("every source path mentioned in the docs exists", () => {
    const directories = [...SOURCES, "bench", "bin", "test", "tools"].join("|");
    const paths = text.match(new RegExp(`(?<=\`)(?:${directories})/[\\w./]*(?=\`)`, "g")) ?? [];
    expect(paths.filter((path) => !existsSync(join(ROOT, path)))).toEqual([]);
  });

  it("every npm script mentioned in the docs is defined in package.json", () => {
    const { scripts } = JSON.parse(read("package.json")) as { scripts: Record<string, string> };
    const named = [...text.matchAll(/npm run ([a-z\d:-]+)/g)].map(([, name]) => name!);
    expect(named.filter((name) => !(name in scripts))).toEqual([]);
  });

  it("every environment variable mentioned in the docs is used by the code or a Compose file", () => {
    const compose = read("docker-compose.yml") + read("deploy/compose.remote.yml");
    const named = new Set(text.match(/\bHEARSAY_[A-Z_]*[A-Z]\b/g));
    const unknown = [...named].filter((name) => {
      if (sources.includes(name) || compose.includes(name)) return false;
      const option = name.replace("HEARSAY_", "--").toLowerCase().replaceAll("_", "-");
      return !sources.includes(`knob("${option} `) && !sources.includes(`"${option} `);
    });
    // The docs use HEARSAY_SOME_NAME as a placeholder.
    expect(unknown.filter((name) => name !== "HEARSAY_SOME_NAME")).toEqual([]);
  });
});

it("the changelog has a section for this version, and a step for each removed interface", () => {
  const changelog = read("CHANGELOG.md");
  expect(changelog).toContain(`\n## ${VERSION}\n`);
  const steps = [
    ["sim --out", "--save-failure"],
    ["64 words", "--words 64"],
    ["hearsay/redis", "hearsay/udp"],
    ["chat --redis", "--peers"],
    ["robotId", "string"],
    ["npm run playground", "hearsay playground"],
  ];
  for (const [before, now] of steps)
    expect(changelog).toMatch(new RegExp(`^\\|.*${before}.* \\| .*${now}`, "m"));
});

it("no page, example or manifest sets a password, key or token that its readers would share", () => {
  const files = globSync(["*.yml", "{deploy,docs/examples}/**/*.*"], { cwd: ROOT });
  const literal =
    /(PASSWORD|_TOKEN|MESH_KEY|SESSION_SECRET)(=|: )["']?\w|SETUSER .* >\w|requirepass \w|keys: \["/;
  const lines = [...pages, ...files].flatMap((path) => read(path).split("\n"));
  expect(lines.filter((line) => literal.test(line))).toEqual([]);
});

describe("CLI documentation", () => {
  /** Flags of each command and its subcommands. */
  const flags = new Map<string, string[]>();

  beforeAll(async () => {
    for (const command of (await createProgram()).commands)
      flags.set(command.name(), flagsOfCommand(command));
  });

  it("lists the core commands in --help", () => {
    expect([...flags.keys()]).toEqual(
      expect.arrayContaining(["run", "robot", "host", "status", "inspect", "faults", "kill"]),
    );
    expect(flags.get("run")).toContain("--robots");
  });

  it.each(pages)("every command and flag used in %s exists", (page) => {
    const wrong = commandLinesOf(codeOf(read(page))).filter(({ command, flags: used }) => {
      if (command === undefined) return used.some((flag) => !/^--(help|version)$/.test(flag));
      const known = flags.get(command);
      return known === undefined || used.some((flag) => !known.includes(flag));
    });
    expect(wrong).toEqual([]);
  });

  it.each(pages.filter((page) => /^docs\/(robots|lab|mesh)\//.test(page)))(
    "every option that the text of %s names exists",
    (page) => {
      const all = new Set([...flags.values()].flat());
      const named = flagsOf((read(page).match(/(?<=`)--[a-z][^`\n]*/g) ?? []).join(" "));
      expect(named.filter((flag) => !all.has(flag) && !OTHER_FLAGS.includes(flag))).toEqual([]);
    },
  );

  it("documents every command", () => {
    const text = pages.map(read).join();
    for (const name of flags.keys().filter((each) => each !== "help"))
      expect(text.includes(`hearsay ${name}`), name).toBe(true);
  });
});

it("every guide that a message or comment refers to exists", () => {
  const guides = sourcePaths.flatMap((path) => read(path).match(/(?<!\/)docs\/[\w/]+\.md/g) ?? []);
  expect(guides).not.toEqual([]);
  expect(guides.filter((guide) => !existsSync(join(ROOT, guide)))).toEqual([]);
});

it("docs/README.md or CONTRIBUTING.md lists every page", () => {
  const listed = [
    ...linksOf(read("docs/README.md")).map((link) => join("docs", link)),
    ...linksOf(read("CONTRIBUTING.md")).filter((link) => link.startsWith("docs/contributing/")),
  ];
  const unlisted = pages.filter((page) => page.startsWith("docs/") && !listed.includes(page));
  expect(unlisted).toEqual(["docs/README.md"]);
});

describe("examples in doc comments", () => {
  const examples = sourcePaths.flatMap((path) =>
    examplesOf(join(ROOT, path), read(path)).map((example) => [path, example] as const),
  );

  it("the docs contain at least one example", () => {
    expect(examples.length).toBeGreaterThan(0);
  });

  // The package test runs the examples of the public modules against the installed package.
  const published = examples.filter(([path]) => PUBLIC_MODULES.includes(path));
  const internal = examples.filter(([path]) => !PUBLIC_MODULES.includes(path));

  for (const [rows, tier] of byTier(internal, published))
    it.each(rows)(
      "the example in %s prints the documented output",
      tier,
      async (path, { code, prints }) => {
        const directory = tempDirectory();
        // The examples of the adapters import the frameworks that they adapt.
        symlinkSync(join(ROOT, "node_modules"), join(directory, "node_modules"));
        const file = join(directory, "example.ts");
        writeFileSync(file, code);
        const options = { cwd: ROOT, timeout: EXAMPLE_TIMEOUT_MS };
        // A protocol is not a program, so the simulator runs it.
        const isProtocol = path === "robots/protocols/mod.ts";
        const args = isProtocol ? ["bin/hearsay.mjs", "sim", "--seeds", "3", "--protocol"] : [];
        const { stdout } = await promisify(execFile)(process.execPath, [...args, file], options);
        if (isProtocol) return expect(stdout).toMatch(/violations +none/);
        expect(normalizeOutput(stdout)).toBe(normalizeOutput(prints));
        expect(prints).not.toBe("");
      },
    );
});

describe("documentation parsers", () => {
  it("extracts links and heading anchors from Markdown", () => {
    const text = '# A `b` c!\n[x](a.md#b) `[y](z)`\n```\n[q](r)\n# no\n```\n![i](p.svg "t")\n';
    expect(linksOf(text)).toEqual(["a.md#b", "p.svg"]);
    expect(anchorsOf(text)).toEqual(["a-b-c"]);
  });

  it("extracts hearsay commands and their flags from Markdown", () => {
    const text = [
      "`hearsay kill demo r3 --json | jq --tab` and `npm start`",
      "```sh",
      "npm start -- --robots 20 --loss=0.3   # more --of-this",
      "npx hearsay run --a \\",
      "  --b",
      "$ node bin/hearsay.mjs --version",
      "redis-cli keys 'hearsay:demo:*'",
      "cd hearsay",
      "```",
    ].join("\n");
    const calls = commandLinesOf(codeOf(text));
    expect(calls.map(({ command, flags: used }) => [command, used])).toEqual([
      ["run", ["--robots", "--loss"]],
      ["run", ["--a", "--b"]],
      [undefined, ["--version"]],
      ["kill", ["--json"]],
      ["run", []],
    ]);
  });

  it.each(["# a", "b # a", "3*", "/?a=1", ".a[0]", "=a", "<run>", "$flags", '"a!b"', '"$a:ro"'])(
    "reports %s as a shell hazard unless it is in single quotes",
    (words) => {
      expect(shellHazardsOf(`echo ${words}`)).toHaveLength(1);
      expect(shellHazardsOf(`echo '${words}'`)).toEqual([]);
    },
  );

  it("extracts examples and their expected output", () => {
    const source =
      '/**\n * @example\n * ```ts\n * import { x } from "./x.ts";\n * console.log(x); // 1\n * ```\n */\n';
    const [example, ...more] = examplesOf("/a/b.ts", source);
    expect(more).toEqual([]);
    expect(example).toMatchObject({ line: 2, prints: " 1" });
    expect(example!.code).toContain('from "file:///a/x.ts"');
  });
});

it("docs/robots/faults.md shows an example of every fault kind", () => {
  const rows = read("docs/robots/faults.md").match(/^\| `.*$/gm);
  const examples = examplePlan().rules.map(
    (rule) => `| \`${rule.kind}\` | \`${JSON.stringify(rule)}\` | ${describeRule(rule)} |`,
  );
  expect(rows).toEqual(examples);
});
