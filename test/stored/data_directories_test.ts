/** Tests that the stored directories of the scores server and the chat open whole. */
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";

import { Archive } from "../../apps/chat/archive.ts";
import type { ChatEvent } from "../../apps/chat/core/event.ts";
import { verifyEvent } from "../../apps/chat/core/identity.ts";
import { isEvent } from "../../apps/chat/core/record.ts";
import { hearsayInProcess } from "../cli/in_process.ts";
import { openScores, send } from "../support/scores_cluster.ts";
import { copySamples, parseLines, readText } from "./support.ts";

/** Parses JSON without rounding its numbers, because timestamps are in nanoseconds. */
function parseExactly(text: string): object {
  return JSON.parse(text, (_, value: unknown, context?: { source?: string }) =>
    typeof value === "number" ? context!.source : value,
  ) as object;
}

test.for(["last", "max", "sum"] as const)(
  "a scores directory with --merge %s has its scores, timestamps, metadata and deletions",
  async (merge) => {
    const cwd = copySamples("0.1.0/scores");
    const server = await openScores({ id: "stored", merge, dir: join(cwd, merge) });
    const { text } = await send(server, "GET /leaderboard");
    await server.close();
    const stored = readText(cwd, `${merge}.leaderboard.json`);
    expect(parseExactly(text)).toMatchObject(parseExactly(stored));
  },
);

test("chat log prints every event of a chat directory", async () => {
  const cwd = copySamples("0.1.0/chat");
  const { stdout } = await hearsayInProcess(["chat", "log", "ann", "--json"], { cwd });
  expect(parseLines(stdout)).toMatchObject(parseLines(readText(cwd, "log.jsonl")));
});

test("a chat directory keeps its identity, its name bindings and valid signatures", async () => {
  const cwd = copySamples("0.1.0/chat");
  const archive = new Archive(join(cwd, "ann"));
  onTestFinished(() => archive.close());
  const records = await archive.open();
  const identity = await archive.identity();
  expect(identity.id).toBe("vTNK2s3M-9AyxKOZHc4RsuQBpe6s5zIcupNT_GdVXZs");
  expect(records.filter((record) => !isEvent(record))).toEqual([
    { kind: "binding", name: "bot1", id: "1p8O9iYSyOD_htGyhgmPH_ck_i4y2vEBdeE1x0b1My0" },
    { kind: "binding", name: "ann", id: identity.id },
  ]);
  const events = parseLines<ChatEvent>(readText(cwd, "log.jsonl"));
  expect(records.filter(isEvent).filter(verifyEvent)).toMatchObject(events);
});
