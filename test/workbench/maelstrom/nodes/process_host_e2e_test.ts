/**
 * Tests that the process host reports misbehaving programs, keeps running, stops promptly and leaks
 * no processes.
 */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import {
  chmodSync,
  existsSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  writeFileSync,
  readdirSync,
  statSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from "vitest";
import { resolveExecutable } from "../../../../workbench/maelstrom/nodes/executable.ts";
import { BACKLOG_CHARACTERS_MAX } from "../../../../workbench/maelstrom/nodes/node_process.ts";
import { BAD_OUTPUT_MAX, WAITING_MAX } from "../../../../workbench/maelstrom/nodes/process_host.ts";
import { eventually } from "../../../support/eventually.ts";
import { HostedNode, HOSTILE, orphans } from "../../../support/hosted.ts";

let directory = "";
let hosted: HostedNode | undefined;

beforeAll(() => {
  directory = mkdtempSync(join(tmpdir(), "hearsay-host-"));
});

afterAll(() => {
  rmSync(directory, { recursive: true });
});

afterEach(async () => {
  await hosted?.host.stop();
  hosted = undefined;
  await eventually(() => orphans().length === 0);
});

function start(mode: string, options?: ConstructorParameters<typeof HostedNode>[1]): HostedNode {
  hosted = new HostedNode(mode, options);
  return hosted;
}

describe("processHost", () => {
  it("exchanges messages with a node and keeps the raw JSON line of each response", async () => {
    const node = start("good");
    for (let i = 0; i < 1000; i++) node.send("echo", { echo: `é ${i}` });
    await eventually(() => node.messages.length === 1001);
    expect(node.messages.slice(1).map(({ body }) => body["echo"])).toEqual(
      Array.from({ length: 1000 }, (_, i) => `é ${i}`),
    );
    expect(node.lines.map((line) => JSON.parse(line!))).toEqual(node.messages);
    expect([node.bad, node.crashes]).toEqual([[], []]);
  });

  it("forwards a message's original JSON line when available", async () => {
    const node = start("any", { bin: "cat", args: [] });
    const body = { type: "x" };
    node.host.deliver("n0", { id: 7, src: "n0", dest: "n1", body, line: '{ "not": "this" }' });
    await eventually(() => node.bad.length === 1);
    expect(node.lines).toEqual([
      '{"id":0,"src":"c0","dest":"n0","body":{"node_id":"n0","node_ids":["n0"],"type":"init","msg_id":0}}',
    ]);
    expect(node.bad[0]!.text).toBe('{ "not": "this" }');
  });

  it("starts the program with the given arguments", async () => {
    const script = join(directory, "where.sh");
    writeFileSync(script, '#!/bin/sh\necho "$*" >&2\nexit 4\n');
    chmodSync(script, 0o755);
    const node = start("", { bin: script, args: ["a b", "--c"] });
    await eventually(() => node.crashes.length === 1);
    expect(node.crashes[0]).toMatchObject({
      how: "exit code 4",
      lastLines: ["a b --c"],
    });
  });

  it("discards a killed node's remaining output and can restart the node", async () => {
    const node = start("floods");
    await eventually(() => node.has("noise"));
    await node.host.kill("n0");
    const { length } = node.messages;
    await new Promise((resolve) => void setTimeout(resolve, 20));
    expect(node.messages.length).toBe(length);
    expect(node.crashes).toEqual([]);
    node.host.start("n0");
    node.send("init", { node_id: "n0" });
    await eventually(() => node.messages.length > length);
  });

  it("preserves a node's disk across restarts until the disk is wiped or the host stops", async () => {
    const script = join(directory, "disk.sh");
    const lines = [
      "#!/bin/sh",
      'mkdir -p "$HEARSAY_DISK" && echo start >> "$HEARSAY_DISK/starts"',
      'echo "$HEARSAY_DISK" $(cat "$HEARSAY_DISK/starts") >&2',
      "exit 1",
    ];
    writeFileSync(script, lines.join("\n"));
    chmodSync(script, 0o755);
    const node = start("", { bin: script, args: [] });
    for (const name of ["n0", "..", "n0", "n0"]) {
      const { length } = node.crashes;
      if (length === 3) node.host.wipeDisk(name);
      if (length > 0) node.host.start(name);
      await eventually(() => node.crashes.length > length);
    }
    const outputs = node.crashes.map(({ lastLines }) => lastLines[0]!.split(" "));
    expect(outputs.map(([, ...generations]) => generations.length)).toEqual([1, 1, 2, 1]);
    const [first, other, second] = outputs.map(([disk]) => disk!);
    expect(second).toBe(first);
    expect(dirname(other!)).toBe(dirname(first!));
    expect(existsSync(dirname(first!))).toBe(true);
    await node.host.stop();
    expect(existsSync(dirname(first!))).toBe(false);
  });

  it("starts nodes in an empty private directory, and removes it when the host stops", async () => {
    const node = start("", {
      bin: "sh",
      args: ["-c", "echo $(pwd) $(ls -A) >&2; touch a; exit 1"],
    });
    await eventually(() => node.crashes.length > 0);
    const cwd = node.crashes[0]!.lastLines[0]!;
    expect(statSync(cwd).mode & 0o777).toBe(0o700);
    await node.host.stop();
    expect(existsSync(cwd)).toBe(false);
  });

  it("buffers messages while a node is paused and delivers them on resume", async () => {
    const node = start("good");
    await eventually(() => node.has("init_ok"));
    node.host.pause("n0");
    node.send("echo");
    await new Promise((resolve) => void setTimeout(resolve, 50));
    expect(node.has("echo_ok")).toBe(false);
    node.host.resume("n0");
    await eventually(() => node.has("echo_ok"));
  });

  it("kills a paused node and its children", async () => {
    const node = start("has_children");
    await eventually(() => node.has("init_ok"));
    expect(orphans().length).toBeGreaterThan(1);
    node.host.pause("n0");
    await node.host.kill("n0");
    // Only the watchdog may remain.
    await eventually(() => orphans().every((each) => each.includes("read -r word group")));
  });

  it("writes stderr to a file and passes each line to the log callback", async () => {
    const logged: string[] = [];
    const log = (node: string, line: string): void => void logged.push(`${node}: ${line}`);
    const node = start("exits", { logDirectory: join(directory, "node-logs"), log });
    await eventually(() => node.crashes.length === 1);
    await node.host.stop();
    expect(logged).toEqual(["n0: starting up", "n0: fatal error"]);
    expect(readFileSync(join(directory, "node-logs", "n0.log"), "utf8")).toBe(
      "starting up\n\x1b[31mfatal error\x1b[0m\n",
    );
  });
});

describe("process exit", () => {
  it.each([
    ["exits", "exit code 3", ["starting up", "fatal error"]],
    ["dies_by_signal", "signal SIGSEGV", []],
    ["leaves_children", "exit code 0", []],
  ])("includes the last log lines in the crash report (%s)", async (mode, how, lastLines) => {
    const node = start(mode);
    await eventually(() => node.crashes.length === 1);
    expect(node.crashes).toMatchObject([{ node: "n0", atNs: 1, how, lastLines }]);
    node.send("echo");
    await eventually(() => orphans().every((each) => each.includes("read -r word group")));
  });

  it("reads all output before reporting a crash", async () => {
    const node = start("ends_in_a_line");
    await eventually(() => node.crashes.length === 1);
    expect(node.messages.length).toBe(3001);
    expect(node.bad).toMatchObject([{ line: 3002, text: '{"src": "n0", "de' }]);
  });
});

describe("startup failures", () => {
  it("rejects a missing or non-executable file before the run starts", () => {
    const file = join(directory, "plain.txt");
    writeFileSync(file, "hello");
    expect(() => resolveExecutable(file)).toThrow(`file is not executable; try: chmod +x ${file}`);
    expect(() => resolveExecutable(join(directory, "none"))).toThrow("no such file");
    expect(() => resolveExecutable(`${directory}/`)).toThrow("is a directory");
    expect(() => resolveExecutable("no-such-command")).toThrow(
      "not found in the working directory or on PATH",
    );
    expect(resolveExecutable("sh")).toMatch(/\/sh$/);
  });
});

describe("invalid output", () => {
  it("reports invalid output with the line number, excerpt and reason", async () => {
    const node = start("garbage");
    await eventually(() => node.bad.length === 5);
    expect(node.bad.map(({ line, text }) => [line, text.slice(0, 30)])).toEqual([
      [2, "hello"],
      [3, ""],
      [4, "\\u{1b}[2J\\u{7}"],
      [5, "{"],
      [6, "x".repeat(30)],
    ]);
    expect(node.bad[4]!.text.length).toBeLessThan(300);
    expect(node.reasons[0]).toMatch(/^must be JSON: /);
    expect(node.reasons[1]).toBe("must be a JSON object, got an empty line");
    node.send("echo");
    await eventually(() => node.has("echo_ok"));
  });

  it.each([
    ["invalid_utf8", "must be UTF-8"],
    ["nul", "must be JSON: "],
    ["long_line", "must have at most 16777216 bytes"],
  ])("reports the invalid line and keeps reading (%s)", async (mode, reason) => {
    const node = start(mode);
    await eventually(() => node.bad.length === 1);
    expect(node.reasons[0]).toContain(reason);
    node.send("echo");
    await eventually(() => node.has("echo_ok"));
    expect(node.bad.length).toBe(1);
  });

  it("accepts a response that has no `type` field", async () => {
    const node = start("untyped");
    await eventually(() => node.messages.some(({ body }) => body.in_reply_to === 3));
    expect(node.bad).toEqual([]);
  });

  it("records the real sender of a message whose src field is forged", async () => {
    const node = start("forged");
    await eventually(() => node.messages.some(({ src }) => src === "n9"));
    const forged = node.messages.findIndex(({ src }) => src === "n9");
    expect(node.writers[forged]).toBe("n0");
    expect(node.bad).toEqual([]);
  });

  it("reports which message field is missing or invalid", async () => {
    const node = start("wrong_shapes");
    await eventually(() => node.bad.length === 11);
    expect(node.reasons).toEqual([
      "must be a JSON object, got 42",
      "must be a JSON object, got null",
      "must be a JSON object, got []",
      "src must be a string, got undefined",
      "dest must be a string, got undefined",
      "dest must be a string, got 1",
      "body must be an object, got undefined",
      "body must be an object, got []",
      "body.type must be a string, got undefined",
      "body.type must be a string, got 7",
      "src must be a string, got 7",
    ]);
  });

  it("limits the number of invalid-output reports per node", async () => {
    const node = start("endless_garbage");
    await eventually(() => node.bad.length === BAD_OUTPUT_MAX);
    await new Promise((resolve) => void setTimeout(resolve, 50));
    expect(node.bad.length).toBe(BAD_OUTPUT_MAX);
    expect(node.reasons.at(-1)).toContain("further output errors from this node are suppressed");
  });

  it("reassembles a line that arrives one byte at a time", async () => {
    const node = start("half_lines");
    await eventually(() => node.has("late"));
    expect(node.messages.at(-1)!.body["text"]).toBe("é");
    expect(node.bad).toEqual([]);
  });
});

describe("unresponsive programs", () => {
  it("reports no messages, errors or crashes if a node writes no output", async () => {
    const node = start("silent");
    node.send("echo");
    await node.host.stop();
    expect([node.messages, node.bad, node.crashes]).toEqual([[], [], []]);
  });

  it("drops and reports excess messages if a node does not read stdin", async () => {
    const node = start("deaf");
    const text = "x".repeat(1 << 20);
    for (let i = 0; i < 3 * (BACKLOG_CHARACTERS_MAX / text.length); i++)
      node.send("echo", { text });
    await eventually(() => node.overflows.length > 0);
    expect(node.bad).toEqual([]);
  });

  it("reports a node that closes stdout", async () => {
    const node = start("closes_stdout");
    await eventually(() => node.bad.length > 0);
    expect(node.reasons).toEqual(["node closed its stdout while still running"]);
  });

  it("reports a node that closes stdin", async () => {
    const node = start("closes_stdin");
    await eventually(() => {
      node.send("echo");
      return node.bad.length > 0;
    });
    expect(node.reasons).toEqual(["node closed its stdin while still running"]);
  });
});

describe("runaway programs", () => {
  it("applies backpressure when too many messages are in flight", async () => {
    const node = start("floods");
    await eventually(() => node.has("noise"));
    const before = node.messages.length;
    node.load.waiting = WAITING_MAX + 1;
    await new Promise((resolve) => void setTimeout(resolve, 100));
    // The host reads one more chunk, of at most 64 KiB, and then nothing until there is room again.
    const { length } = node.messages;
    expect(length - before).toBeLessThan(2000);
    node.load.waiting = 0;
    await eventually(() => node.messages.length > length + 2000);
  });

  it("keeps working while a node floods stderr", async () => {
    const node = start("floods_stderr", { logDirectory: join(directory, "flood") });
    node.send("echo");
    await eventually(() => node.has("echo_ok"));
    expect(node.crashes).toEqual([]);
    await eventually(() => node.host.logSummaries!()[0]!.isTruncated);
  });

  it.each([
    ["ignores_signals", process.platform],
    ["has_children", process.platform],
    ["has_children", "darwin"],
  ] as const)("leaves no processes running after stop() (%s, as on %s)", async (mode, platform) => {
    vi.spyOn(process, "platform", "get").mockReturnValue(platform);
    const node = start(mode);
    await eventually(() => node.has("init_ok"));
    await node.host.stop();
    expect(orphans()).toEqual([]);
  });

  it.each([
    ["ignores_signals", process.platform],
    ["has_children", process.platform],
    ["floods", process.platform],
    ["has_children", "darwin"],
  ])(
    "kills the node when the workbench receives SIGKILL (%s, as on %s)",
    async (mode, platform) => {
      const preload = `data:text/javascript,Object.defineProperty(process,"platform",{value:"${platform}"})`;
      const program = join(HOSTILE, "abandoned_bench.ts");
      const temporary = mkdtempSync(join(directory, "tmp-"));
      const bench: ChildProcess = spawn(process.execPath, ["--import", preload, program, mode], {
        stdio: ["ignore", "pipe", "inherit"],
        env: { ...process.env, TMPDIR: temporary },
      });
      await once(bench.stdout!, "data");
      expect(orphans().length).toBeGreaterThan(1);
      bench.kill("SIGKILL");
      await eventually(() => orphans().length === 0);
      expect(readdirSync(temporary)).toEqual([]);
    },
  );
});
