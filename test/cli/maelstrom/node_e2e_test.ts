/** Tests how `hearsay node` loads programs, passes arguments and reports errors. */
import { spawn } from "node:child_process";
import { join } from "node:path";
import { Command } from "commander";
import { describe, expect, it } from "vitest";

import { nodeCommand } from "../../../cli/maelstrom/node.ts";
import { PROGRAMS } from "../../../apps/glomers/programs.ts";
import { tempDirectory, hearsay } from "../../support/hearsay.ts";
import { INIT, startNode, startNodeFile, writeModule } from "../../workbench/node/fixture.ts";
import { hearsayInProcess } from "../in_process.ts";

const ROOT = join(import.meta.dirname, "../../..");

describe("program arguments", () => {
  it.each<[string, string[], string[]]>([
    ["passes arguments before and after --", ["a", "--", "--help"], ["a", "--help"]],
    ["passes arguments that follow the file", ["a", "b"], ["a", "b"]],
    ["passes arguments after --", ["--", "--fast", "-x"], ["--fast", "-x"]],
    ["passes unknown options through", ["--fast", "7"], ["--fast", "7"]],
    ["passes an empty list when there are no arguments", [], []],
  ])("%s", async (_how, given, args) => {
    const node = startNode(
      'export default (node) => node.send("c1", { type: "args", args: node.args });',
      ...given,
    );
    node.send(INIT);
    node.child.stdin.end();
    expect(await node.closed).toBe(0);
    expect(node.bodies()[0]).toEqual({ type: "args", args });
  });

  it("prints usage and examples for --help", async () => {
    const { code, stdout } = await hearsayInProcess(["node", "--help"]);
    expect(code).toBe(0);
    expect(stdout).toContain("Usage: hearsay node [options] <program> [args...]");
    expect(stdout).toContain("Examples:\n  hearsay node echo\n  hearsay node ./echo.ts");
  });
});

describe("module loading", () => {
  it("allows type imports from hearsay/node when hearsay is not installed", async () => {
    const node = startNode(`import type { Node } from "hearsay/node";
      export default function program(node: Node): void {
        node.on<{ echo: string }>("echo", ({ body }) => {
          if (body.echo === "") throw node.error("malformed-request", "say something");
          return { type: "echo_ok", echo: body.echo };
        });
      }`);
    node.send(INIT);
    node.send({ type: "echo", msg_id: 2, echo: "" });
    node.child.stdin.end();
    expect(await node.closed).toBe(0);
    expect(node.bodies()[1]).toMatchObject({ type: "error", code: 12, text: "say something" });
  });

  it("runs a CommonJS module", async () => {
    const node = startNodeFile(writeModule("module.exports = () => {};", "node.cjs"));
    node.send(INIT);
    node.child.stdin.end();
    expect(await node.closed).toBe(0);
    expect(node.bodies()).toHaveLength(1);
  });

  it("redirects console output to stderr", async () => {
    const node = startNode(
      'console.log("at import"); export default () => console.log("at startup");',
    );
    node.send(INIT);
    node.child.stdin.end();
    expect(await node.closed).toBe(0);
    expect(node.stderr()).toBe("at import\nat startup\n");
    expect(node.bodies()).toHaveLength(1);
  });
});

describe("load errors", () => {
  it.each([
    [
      "export const x = 1;",
      2,
      /the default export must be a function that takes a node, got none$/,
    ],
    [
      "export default {};",
      2,
      /the default export must be a function that takes a node, got object$/,
    ],
    ["null.x; export default () => {};", 2, /import failed: TypeError: .* \(node\.ts:1\)$/],
    ["\nlet x = = 1;", 2, /import failed: SyntaxError: Expression expected \(node\.ts:2\)$/],
    [
      'import "./none.ts";',
      2,
      /import failed: Error: Cannot find module '.*none\.ts' imported from .*$/,
    ],
    ["throw 'a\\nb';", 2, /import failed: a$/],
  ])("prints a one-line error for: %s", async (source, code, problem) => {
    const node = startNode(source);
    expect(await node.closed).toBe(code);
    expect(node.stderr()).toMatch(/^hearsay: cannot run \S+ as a node: [^\n]+\n$/);
    expect(node.stderr().trimEnd()).toMatch(problem);
    expect(node.stdout()).toBe("");
  });

  it("exits with code 2 when the program path is omitted or is not a file", async () => {
    expect(await hearsayInProcess(["node", "./nowhere.ts"])).toEqual({
      code: 2,
      stdout: "",
      stderr: "hearsay: cannot run ./nowhere.ts as a node: no such file\n",
    });
    expect((await hearsayInProcess(["node", "."])).stderr).toMatch(/: not a file\n$/);
    expect((await hearsayInProcess(["node"])).code).toBe(2);
  });

  it("prints the stack trace when HEARSAY_DEBUG is set", async () => {
    const file = writeModule("throw new Error('a bug');");
    const { stderr } = await hearsay(["node", file], { env: { HEARSAY_DEBUG: "1" } });
    expect(stderr).toMatch(/^Error: a bug\n {4}at .*node\.ts:1/);
  });
});

describe("program lookup", () => {
  it("prefers a built-in program over a file with the same name", async () => {
    const requested: string[] = [];
    const named = {
      echo: {
        description: "echoes",
        load: () => {
          requested.push("echo");
          return Promise.reject(new Error("loaded"));
        },
      },
    };
    const parent = new Command().enablePositionalOptions().addCommand(nodeCommand(named));
    const { console: before } = globalThis;
    try {
      await expect(parent.parseAsync(["node", "echo"], { from: "user" })).rejects.toThrow("loaded");
      await expect(parent.parseAsync(["node", "toString"], { from: "user" })).rejects.toThrow(
        "cannot run toString as a node: no such file",
      );
    } finally {
      globalThis.console = before;
    }
    expect(requested).toEqual(["echo"]);
  });
});

describe("built-in programs", () => {
  it("lists each program with a description in --help", async () => {
    const { stdout } = await hearsayInProcess(["node", "--help"]);
    for (const [name, { description }] of Object.entries(PROGRAMS)) {
      expect(stdout).toMatch(new RegExp(`^ {2}${name} +\\S`, "m"));
      expect(stdout.replaceAll(/\s+/g, " ")).toContain(description);
    }
  });

  it("runs a built-in program from any directory", async () => {
    const init = { src: "c1", dest: "n1", body: INIT };
    const child = spawn(process.execPath, [join(ROOT, "bin/hearsay.mjs"), "node", "echo"], {
      cwd: tempDirectory(),
      stdio: ["pipe", "pipe", "ignore"],
    });
    let output = "";
    child.stdout.on("data", (data: Buffer) => (output += data.toString()));
    child.stdin.end(
      `${JSON.stringify(init)}\n${JSON.stringify({ ...init, body: { type: "echo", msg_id: 2, echo: "hi" } })}\n`,
    );
    await new Promise((resolve) => child.once("close", resolve));
    expect(output).toContain('"init_ok"');
    expect(output).toContain('"hi"');
  });

  it("prints a program's options for --help without waiting for stdin", async () => {
    const node = startNodeFile("g-counter", "--help");
    expect(await node.closed).toBe(0);
    expect(node.stdout()).toMatch(/^Usage: hearsay node g-counter \[options\]\n\nchallenge 4: /);
    expect(node.stdout().replaceAll(/\s+/g, " ")).toContain(
      "from 0 to 1m (default: 20ms) --fanout",
    );
    expect(node.stderr()).toBe("");
  });

  it.each([
    ["echo", ["--foo"], "unknown argument --foo: the program has no options"],
    [
      "g-counter",
      ["--gossip-interval", "-1"],
      "--gossip-interval must be .* from 1ms to 1m, got -1",
    ],
  ])("rejects invalid options for %s without waiting for stdin", async (name, args, reason) => {
    const node = startNodeFile(name, ...args);
    expect(await node.closed).toBe(2);
    expect(node.stderr()).toMatch(new RegExp(`^hearsay: ${reason}\n$`));
    expect(node.stdout()).toBe("");
  });

  it("lists the built-in programs if the requested program does not exist", async () => {
    const { code, stdout, stderr } = await hearsayInProcess(["node", "ecko"]);
    expect(code).toBe(2);
    expect(stdout).toBe("");
    expect(stderr).toBe(
      "hearsay: cannot run ecko as a node: no such file; built-in programs are " +
        `${Object.keys(PROGRAMS).join(", ")}\n`,
    );
  });
});

describe("startup", () => {
  it("starts a node without loading zod, ioredis, bullmq, protobufjs or pino", async () => {
    const file = writeModule(
      `import { registerHooks } from "node:module";
      const seen = [];
      registerHooks({ load(url, context, next) { seen.push(url); return next(url, context); } });
      process.on("exit", () => console.log(JSON.stringify(seen)));
      const [, , main, program] = process.argv;
      process.argv.splice(2);
      const { nodeCommand } = await import(main);
      await nodeCommand().parseAsync([program], { from: "user" });`,
      "trace.mjs",
    );
    const program = writeModule("export default () => {};");
    const command = join(ROOT, "cli/maelstrom/node.ts");
    const child = spawn(process.execPath, [file, command, program], {
      stdio: ["ignore", "pipe", "pipe"],
    });
    let loaded = "";
    child.stderr.on("data", (data: Buffer) => (loaded += data.toString()));
    await new Promise((resolve) => child.once("close", resolve));
    const urls = JSON.parse(loaded) as string[];
    expect(urls.filter((url) => url.includes("workbench/node/stdio.ts"))).toHaveLength(1);
    expect(urls.filter((url) => /\/(zod|ioredis|bullmq|protobufjs|pino)\//.test(url))).toEqual([]);
  });
});
