/** Tests that `hearsay mesh` shuts down gracefully when its terminal is closed. */
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";

import { Mesh } from "../../../mesh/mod.ts";
import { eventually } from "../../support/eventually.ts";
import { startInTerminal } from "../../support/pseudo_terminal.ts";
import { requiresTerminal } from "../../support/requirements.ts";

const SHIM = join(import.meta.dirname, "../../../bin/hearsay.mjs");

test("leaves the mesh when the terminal is closed", requiresTerminal(), async () => {
  await using peer = await Mesh.open({ id: "peer" });
  const events: string[] = [];
  peer.on("peer", ({ kind }) => events.push(kind));
  const command = [process.execPath, SHIM, "mesh", "a", "0", "--peers", peer.status().address];
  const terminal = startInTerminal(command, { columns: 80, rows: 24 });
  onTestFinished(() => terminal.kill());
  await eventually(() => terminal.chunks.some(({ text }) => text.includes("a> ")));
  terminal.type("set x 1\r");
  await eventually(() => peer.get("x") !== undefined && peer.status().alive === 1);
  terminal.kill();
  await eventually(() => peer.status().alive === 0);
  expect(events.at(-1)).toBe("left");
});

test("exits cleanly if a peer leaves after Ctrl-C", requiresTerminal(), async () => {
  await using peer = await Mesh.open({ id: "peer" });
  const command = [process.execPath, SHIM, "mesh", "a", "0", "--peers", peer.status().address];
  const terminal = startInTerminal(command, { columns: 80, rows: 24 });
  onTestFinished(() => terminal.kill());
  const screen = (): string => terminal.chunks.map(({ text }) => text).join("");
  await eventually(() => screen().includes("peer has joined"));
  // The partition keeps the shell waiting for its peer to confirm the write.
  peer.partition("all");
  terminal.type("set x 1\r\u0003");
  await eventually(() => /ok\r.*a> .*\r\S*\[K$/s.test(screen()) || screen().includes("hearsay:"));
  peer.partition([]);
  await peer.close();
  await terminal.ended;
  expect(screen()).not.toMatch(/Error|\n\s+at /);
});
