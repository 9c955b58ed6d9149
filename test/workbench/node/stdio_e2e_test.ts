/** Tests nodes running on stdin and stdout: delivery, error reporting and shutdown. */
import { PassThrough } from "node:stream";
import { describe, expect, it } from "vitest";

import type { Body } from "../../../workbench/node/message.ts";
import type { Node } from "../../../workbench/node/node.ts";
import { OptionsError } from "../../../workbench/node/options_error.ts";
import { runOnStdio } from "../../../workbench/node/stdio.ts";
import { eventually } from "../../support/eventually.ts";
import { INIT, ManualStream, startNode, nextTurn } from "./fixture.ts";

const ECHO = `export default (node) => {
  node.on("echo", ({ body }) => ({ type: "echo_ok", echo: body.echo }));
};`;

describe("runOnStdio", () => {
  it("handles an unterminated final line and exits when stdin closes", async () => {
    const node = startNode(ECHO);
    node.send(INIT);
    node.child.stdin.end('{"src":"c1","dest":"n1","body":{"type":"echo","msg_id":2,"echo":"hä"}}');
    expect(await node.closed).toBe(0);
    expect(node.stdout()).toBe(
      '{"src":"n1","dest":"c1","body":{"type":"init_ok","in_reply_to":1}}\n' +
        '{"src":"n1","dest":"c1","body":{"type":"echo_ok","echo":"hä","in_reply_to":2}}\n',
    );
    expect(node.stderr()).toBe("");
  });

  it("decodes multibyte characters split across chunks", async () => {
    const node = startNode(ECHO);
    node.send(INIT);
    await eventually(() => node.bodies().length === 1);
    const body = { type: "echo", msg_id: 2, echo: "ä€😀" };
    const bytes = Buffer.from(JSON.stringify({ src: "c1", dest: "n1", body }) + "\n");
    for (const byte of bytes) {
      await new Promise((resolve) => node.child.stdin.write(Buffer.of(byte), resolve));
    }
    await eventually(() => node.bodies().length === 2);
    expect(node.bodies()[1]).toEqual({ type: "echo_ok", echo: "ä€😀", in_reply_to: 2 });
  });

  it("logs invalid lines and continues", async () => {
    const node = startNode(ECHO);
    node.send(INIT);
    node.child.stdin.write('\ngarbage\n{"src":"c1"}\n');
    node.send({ type: "echo", msg_id: 2, echo: 1 });
    node.child.stdin.end();
    expect(await node.closed).toBe(0);
    expect(node.bodies()).toHaveLength(2);
    const [first, second, ...more] = node.stderr().trimEnd().split("\n");
    expect(first).toMatch(/^cannot parse line 3 of stdin: Unexpected token .*, got "garbage"$/);
    expect(second).toBe(
      String.raw`cannot parse line 4 of stdin: dest must be a string, got "{\"src\":\"c1\"}"`,
    );
    expect(more).toEqual([]);
  });

  it("loses no output when stdout is read slowly", async () => {
    const count = 20_000;
    const node = startNode(`export default (node) => {
      let handled = 0;
      node.on("echo", ({ body }) => {
        if (++handled === 1000) node.log("far");
        return { type: "echo_ok", echo: body.echo };
      });
    };`);
    node.child.stdout.pause();
    node.send(INIT);
    const echo = "x".repeat(1000);
    for (let i = 2; i <= count; i++) node.send({ type: "echo", msg_id: i, echo });
    node.child.stdin.end();
    await eventually(() => node.stderr() === "far\n");
    node.child.stdout.resume();
    expect(await node.closed).toBe(0);
    expect(node.bodies().map(({ in_reply_to: id }) => id)).toEqual(
      Array.from({ length: count }, (_, i) => i + 1),
    );
  });

  it("stops reading stdin until stdout drains", async () => {
    const stdin = new PassThrough();
    const stdout = new ManualStream();
    let handled = 0;
    const program = (node: Node): void =>
      node.on("echo", ({ body }) => {
        handled += 1;
        return { type: "echo_ok", echo: body.echo };
      });
    const ended = runOnStdio(program, { stdin, stdout, stderr: new PassThrough() });
    const send = async (body: Body): Promise<void> => {
      stdin.write(`${JSON.stringify({ src: "c1", dest: "n1", body })}\n`);
      await nextTurn();
    };
    await send(INIT);
    const echo = "x".repeat(2 ** 20);
    for (let id = 2; id <= 5; id++) await send({ type: "echo", msg_id: id, echo });
    expect(handled).toBe(1);
    stdin.end();
    let code: number | undefined;
    void ended.then((exitCode) => (code = exitCode));
    await eventually(() => {
      stdout.take();
      return code !== undefined;
    });
    expect([code, handled]).toEqual([0, 4]);
    const ids = stdout.writes.join("").match(/(?<="in_reply_to":)\d+/g);
    expect(ids).toEqual(["1", "2", "3", "4", "5"]);
  });

  it("gives the program a real-time clock, timers and random numbers", async () => {
    const node = startNode(`export default async (node) => {
      const startMs = node.now();
      await node.sleep(20);
      node.send("c1", { type: "report", ms: node.now() - startMs, random: node.random() });
      let count = 0;
      node.every(5, () => {
        if (++count === 3) node.send("c1", { type: "thrice" });
      });
      node.after(1e12, () => node.log("too early"));
    };`);
    node.send(INIT);
    await eventually(() => node.bodies().length === 3);
    const [report, ready, thrice] = node.bodies();
    expect(report!.ms).toBeGreaterThanOrEqual(19);
    expect(report!.random).toBeLessThan(1);
    expect([ready!.type, thrice!.type]).toEqual(["init_ok", "thrice"]);
    expect(node.stderr()).toBe("");
  });
});

describe("stdin closing", () => {
  it("exits gracefully when stdin closes, even with an active repeating timer", async () => {
    const node = startNode(`export default (node) => {
      node.every(10, () => {});
      node.on("slow", async () => {
        await node.sleep(100);
        return { type: "slow_ok" };
      });
    };`);
    node.send(INIT);
    node.send({ type: "slow", msg_id: 2 });
    node.child.stdin.end();
    expect(await node.closed).toBe(0);
    expect(node.bodies()[1]).toEqual({ type: "slow_ok", in_reply_to: 2 });
  });

  it("exits with code 0 if the input is empty", async () => {
    const node = startNode(ECHO);
    node.child.stdin.end();
    expect(await node.closed).toBe(0);
  });
});

describe("uncaught errors", () => {
  it.each([
    ["in a handler", 'node.on("go", () => { throw new Error("a bug"); });'],
    ["in a timer", 'node.on("go", () => void node.after(1, () => { throw new Error("a bug"); }));'],
    ["in an unawaited promise", 'node.on("go", () => void Promise.reject(new Error("a bug")));'],
    [
      "in a native timer",
      'node.on("go", () => void setTimeout(() => { throw new Error("a bug"); }));',
    ],
  ])(
    "prints the stack trace, flushes output and exits with code 1 after an error %s",
    async (_where, line) => {
      const node = startNode(`export default (node) => {
      for (let i = 0; i < 20_000; i++) node.send("c1", { type: "update", i });
      ${line}
    };`);
      node.send(INIT);
      node.send({ type: "go", msg_id: 2 });
      expect(await node.closed).toBe(1);
      expect(node.stderr()).toMatch(/^Error: a bug\n {4}at .*node\.ts:3:\d+/);
      expect(node.bodies()).toHaveLength(20_001);
    },
  );

  it("prints a thrown value even if it is not an Error", async () => {
    const node = startNode('export default () => { throw "a string"; };');
    node.send(INIT);
    expect(await node.closed).toBe(1);
    expect(node.stderr()).toBe("a string\n");
  });
});

describe("invalid arguments", () => {
  it("reports an OptionsError on one line and exits with code 2", async () => {
    const stdin = new PassThrough();
    const stderr = new PassThrough();
    const ended = runOnStdio(
      () => {
        throw new OptionsError("unknown argument --x");
      },
      { stdin, stdout: new PassThrough(), stderr },
    );
    stdin.write(`${JSON.stringify({ src: "c1", dest: "n1", body: INIT })}\n`);
    expect(await ended).toBe(2);
    expect(String(stderr.read())).toBe("unknown argument --x\n");
  });
});

describe("signals and closed pipes", () => {
  it.each(["SIGTERM", "SIGINT"] as const)("exits cleanly on %s", async (signal) => {
    const node = startNode(ECHO);
    node.send(INIT);
    await eventually(() => node.bodies().length === 1);
    node.child.kill(signal);
    expect(await node.closed).toBe(0);
    expect(node.stderr()).toBe("");
  });

  it("exits on SIGTERM even if stdout is not being read", async () => {
    const node = startNode(`export default (node) => {
      node.send("c1", { type: "update", text: "x".repeat(10_000_000) });
      node.log("sent");
    };`);
    node.child.stdout.pause();
    node.send(INIT);
    await eventually(() => node.stderr() === "sent\n");
    const exited = new Promise((resolve) => node.child.once("exit", resolve));
    node.child.kill("SIGTERM");
    expect(await exited).toBe(0);
  });

  it("exits cleanly when the reader closes stdout", async () => {
    const node = startNode(`export default (node) => {
      node.every(1, () => node.send("c1", { type: "update" }));
    };`);
    node.send(INIT);
    await eventually(() => node.bodies().length > 1);
    node.child.stdout.destroy();
    expect(await node.closed).toBe(0);
    expect(node.stderr()).toBe("");
  });

  it("keeps running after the parent process closes the stderr pipe", async () => {
    const node = startNode(`export default (node) => {
      node.on("talk", () => { node.log("hello"); return { type: "talk_ok" }; });
    };`);
    node.send(INIT);
    await eventually(() => node.bodies().length === 1);
    node.child.stderr.destroy();
    for (let i = 2; i < 5; i++) {
      node.send({ type: "talk", msg_id: i });
      await eventually(() => node.bodies().length === i);
    }
    node.child.stdin.end();
    expect(await node.closed).toBe(0);
  });
});
