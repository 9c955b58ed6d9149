import { readdirSync } from "node:fs";
import { describe, expect, test } from "vitest";
import { testNode, type TestNodeOptions } from "../../../workbench/testing/mod.ts";
import { eventually } from "../../support/eventually.ts";
import { tempDirectory } from "../../support/hearsay.ts";
import { REQUIRES_POSIX } from "../../support/requirements.ts";
import { LONG } from "../../support/runs.ts";

/** An echo node that creates a file named after its PID. A shell starts quickly even under load. */
const SCRIPT = String.raw`: > "$0/$$"
while read -r line; do
  echo "$line" | sed -E 's/"src"/"to"/; s/"dest"/"src"/; s/"to"/"dest"/; s/"msg_id"/"in_reply_to"/
    s/"type":"([a-z]+)"/"type":"\1_ok"/; s/,"node_id":"[^"]*"//; s/,"node_ids":[^]]*]//'
done
exec sleep 600`;

function expectExited(directory: string): void {
  const pids = readdirSync(directory).map(Number);
  expect(pids).toHaveLength(2);
  for (const pid of pids) expect(() => process.kill(pid, 0)).toThrow("ESRCH");
}

test("tests an executable and leaves no process behind", async () => {
  const directory = tempDirectory();
  const args = ["-c", SCRIPT, directory];
  const { valid, explanation } = await testNode("/bin/sh", {
    workload: "echo",
    nodeCount: 2,
    timeLimitMs: 3000,
    args,
  });
  expect(valid, explanation).toBe(true);
  expectExited(directory);
});

test("stops the processes and rejects when the signal is aborted", async () => {
  const directory = tempDirectory();
  const args = ["-c", SCRIPT, directory];
  const abort = new AbortController();
  const result = testNode("/bin/sh", {
    workload: "echo",
    nodeCount: 2,
    args,
    signal: abort.signal,
  });
  await eventually(() => readdirSync(directory).length === 2);
  abort.abort(new Error("timed out"));
  await expect(result).rejects.toThrow("timed out");
  expectExited(directory);
});

/** An echo node. `respond` is the source of a function that writes each response to `echo`. */
function testEcho(respond: string, options: Partial<TestNodeOptions> = {}) {
  const source = `
    const write = (text) => process.stdout.write(text);
    let count = 0;
    require("node:readline").createInterface({ input: process.stdin }).on("line", (line) => {
      const { src, dest, body: { type, echo, msg_id } } = JSON.parse(line);
      const text = JSON.stringify({ src: dest, dest: src, body: { type: type + "_ok", echo, in_reply_to: msg_id } });
      if (type === "init" || ++count === 1) write(text + "\\n");
      else (${respond})(text, count);
    });`;
  const plan = {
    workload: "echo",
    nodeCount: 1,
    rate: 50,
    timeLimitMs: 3000,
  } as const;
  return testNode(process.execPath, { ...plan, args: ["-e", source], ...options });
}

// Each of these waits for a client's timeout of 5 seconds.
describe.concurrent("a request that times out during a partial line", () => {
  test.for([
    ["is half written", `(text) => write(text.slice(0, 10))`],
    ["belongs to another request", `(text) => write(text.replace(/to":\\d+/, 'to":999'))`],
  ])("is only a timeout if the line %s", async ([, respond]) => {
    const { explanation } = await testEcho(respond!);
    expect(explanation).toMatch(/1 indeterminate|1 failed/);
    expect(explanation).not.toContain("newline");
  });

  test("is only a timeout if the node finishes the line later", LONG, async () => {
    const slow = `(text, n) => n > 2 ? write("\\n" + text + "\\n") : write(text)`;
    const { explanation } = await testEcho(
      `(text, n) => n > 3 ? write(text + "\\n") : (${slow})(text, n)`,
      { timeLimitMs: 8000 },
    );
    expect(explanation).not.toContain("newline");
  });

  test("is explained if the response lacks only its newline", async () => {
    const { valid, explanation } = await testEcho("(text) => write(text)");
    expect(explanation).toContain("the line must end with a newline");
    expect(valid).toBe(false);
  });
});

/** Tests a broadcast node. `onMessage` is the source of its reaction to each broadcast message. */
function testBroadcast(
  onMessage: string,
  timeLimitMs: number,
  options: Partial<TestNodeOptions> = {},
) {
  const source = `
    const seen = new Set();
    let peers;
    require("node:readline").createInterface({ input: process.stdin }).on("line", (line) => {
      const { src, dest, body: { type, msg_id, message, node_ids } } = JSON.parse(line);
      const send = (to, body) => console.log(JSON.stringify({ src: dest, dest: to, body }));
      const forward = () => peers.forEach((peer) => send(peer, { type, message }));
      if (type === "init") peers = node_ids.filter((id) => id !== dest);
      if (type === "broadcast") { ${onMessage}; seen.add(message); }
      const messages = type === "read" ? [...seen] : undefined;
      if (msg_id) send(src, { type: type + "_ok", in_reply_to: msg_id, messages });
    });`;
  const plan = { workload: "broadcast", nodeCount: 4, rate: 10, timeLimitMs } as const;
  return testNode(process.execPath, { ...plan, args: ["-e", source], ...options });
}

test("names a flood that outlasts the faults, and does not pass it", LONG, async () => {
  const faults = { rules: [{ kind: "loss", rate: 0.01 }] } as const;
  const { valid, anomalies } = await testBroadcast("forward()", 5000, { faults });
  expect(valid).not.toBe(true);
  expect(anomalies[0]?.what).toMatch(/message flood: .*"type":"broadcast"/);
});

test("stops nodes that forward every message forever", async () => {
  const { valid, anomalies } = await testBroadcast("forward()", 600_000);
  expect(valid).toBe(false);
  expect(anomalies[0]?.what).toMatch(/^message flood: .*"type":"broadcast"/);
});

test("does not take chatty nodes for a flood", LONG, async () => {
  // Each broadcast starts 30 messages, which bounce between two nodes forever. They go as fast as the
  // machine allows, but their number is bounded. A fixed rate would be a real flood on a busy machine.
  const chatty = `if (msg_id) for (let i = 0; i < 10; i++) forward(); else send(src, { type, message })`;
  const { valid, explanation } = await testBroadcast(chatty, 8000);
  expect(valid, explanation).toBe(true);
});

/** Responds, and sends its peer 1 MB for each request. Node n1 runs `onInit` after `init`. */
function testBulky(onInit: string, options: Partial<TestNodeOptions>) {
  const source = `
      require("node:readline").createInterface({ input: process.stdin }).on("line", (line) => {
        const { src, dest, body: { type, echo, msg_id } } = JSON.parse(line);
        const send = (to, body) => console.log(JSON.stringify({ src: dest, dest: to, body }));
        if (msg_id !== undefined) send(src, { type: type + "_ok", echo, in_reply_to: msg_id });
        if (type === "init" && dest === "n1") { ${onInit} }
        if (type === "echo" && dest === "n0") send("n1", { type: "bulk", pad: "x".repeat(1e6) });
      });`;
  const plan = { workload: "echo", nodeCount: 2, rate: 30, timeLimitMs: 5000, seed: 1 } as const;
  return testNode(process.execPath, { ...plan, args: ["-e", source], ...options });
}

describe("a node with unread input", () => {
  test("is not blamed for a pause", REQUIRES_POSIX, async () => {
    const rules = [{ kind: "pause", everyMs: 2500, forMs: 2500, robots: ["n1"] }] as const;
    const { valid, explanation } = await testBulky("", { faults: { rules } });
    expect(valid, explanation).not.toBe(false);
    expect(explanation).toMatch(/dropped +messages that found an input buffer full: \d+ to n1/);
  });

  test("is reported if no fault explains it", async () => {
    const deaf = "process.stdin.pause(); setInterval(() => {}, 1000)";
    const { anomalies } = await testBulky(deaf, { timeLimitMs: 600_000 });
    expect(anomalies[0]?.what).toContain("n1 is not reading stdin");
  });
});

test.each([
  ["an endless line", `"x".repeat(65536)`],
  ["endless invalid lines", `"debug\\n".repeat(100)`],
])("stops a node that writes %s", async (_, text) => {
  const spin = `() => { const more = () => process.stdout.write(${text}, more); more(); }`;
  const { explanation } = await testEcho(spin, { timeLimitMs: 600_000 });
  expect(explanation).toContain("n0 floods stdout with output that is not messages");
});

test("counts the responses of a node that repeats them forever", LONG, async () => {
  const spin = `(text) => { process.stdin.pause(); const more = () => process.stdout.write((text + "\\n").repeat(100), more); more(); }`;
  const { anomalies } = await testEcho(spin, { timeLimitMs: 600_000 });
  expect(anomalies[0]?.what).toMatch(/the nodes sent [\d,]{5,} messages to clients .*echo_ok/);
});

test("shows a logged error if requests time out", async () => {
  const { explanation } = await testEcho(`() => console.error(new TypeError("no such field"))`);
  expect(explanation).toMatch(/n0 logged an error:\n +\| TypeError: no such field/);
});

test("shows the error of a node that cannot load a module", async () => {
  const args = ["-e", 'require("absent-library")'];
  const { explanation } = await testNode(process.execPath, {
    workload: "echo",
    nodeCount: 1,
    args,
  });
  expect(explanation).toContain("| Error: Cannot find module 'absent-library'");
});
