/**
 * Tests that the chat client works in very small terminals and exits cleanly when its terminal is
 * closed.
 */
import { join } from "node:path";
import { describe, expect, onTestFinished, test } from "vitest";

import { ChatUser } from "../support/chat_user.ts";
import { eventually } from "../support/eventually.ts";
import { freePorts } from "../support/free_ports.ts";
import { startInTerminal } from "../support/pseudo_terminal.ts";
import { requiresTerminal } from "../support/requirements.ts";

const SHIM = join(import.meta.dirname, "../../bin/hearsay.mjs");

describe("ChatTerminal", requiresTerminal(), () => {
  test.each([1, 0, 4])("runs in a terminal with %i columns", async (columns) => {
    const [port] = await freePorts(1);
    const command = [process.execPath, SHIM, "chat", "--bind", `127.0.0.1:${port}`];
    const terminal = startInTerminal(command, { columns, rows: columns });
    onTestFinished(() => terminal.kill());
    await eventually(() => terminal.chunks.some(({ text }) => text.includes(" > ")));
    terminal.type("/help\r/quit\r");
    expect(await terminal.ended).toBe(0);
  });

  test.each([
    ["/quit", "/quit\r"],
    ["Ctrl-C", "\u0003"],
  ])(
    "exiting with %s prints a warning if no peer acknowledged the last message",
    async (_, keys) => {
      const [port] = await freePorts(1);
      const alice = new ChatUser("--as", "alice", "--bind", `127.0.0.1:${port}`);
      await alice.waitFor("has joined");
      alice.type("hello");
      await alice.waitFor("hello");
      alice.terminal.type(keys);
      expect(await alice.terminal.ended).toBe(1);
      const output = alice.terminal.chunks.map(({ text }) => text).join("");
      // The warning must be printed after leaving the terminal's alternate screen, or it would be
      // erased.
      expect(output.split("\u001b[?1049l").at(-1)).toContain(
        "no peer acknowledged the last message",
      );
    },
  );

  test("scrolls with Page Up and Page Down", async () => {
    const alice = new ChatUser("--as", "alice", "--bind", "127.0.0.1:0");
    await alice.waitFor("has joined");
    for (let i = 1; i <= 50; i++) alice.type(`line ${i}`);
    await alice.waitFor("alice        line 50");
    alice.terminal.type("\u001b[5~");
    await alice.waitFor("scrolled up");
    await alice.waitFor("has joined");
    alice.terminal.type("\u001b[6~");
    await alice.waitFor("line 50");
    expect(alice.transcript).not.toContain("alice        has joined");
  });

  test("leaves the chat when the terminal is closed", async () => {
    const [one, two] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`) as [string, string];
    // The delay keeps alice running until the launcher notices that its parent process has exited.
    const alice = new ChatUser("--as", "alice", "--bind", one, "--peers", two, "--delay", "400ms");
    const bob = new ChatUser("--as", "bob", "--bind", two, "--peers", one);
    await Promise.all([
      alice.waitFor("bob          has joined"),
      bob.waitFor("alice        has joined"),
    ]);
    alice.terminal.kill();
    await bob.waitFor("alice        has left");
    bob.type("/quit");
    expect(await bob.terminal.ended).toBe(0);
  });
});
