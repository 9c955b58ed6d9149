/**
 * Tests that `/events` subscribers miss no changes, even after reconnecting to the same or another
 * node.
 */
import { expect, onTestFinished, test } from "vitest";

import { eventually } from "../../support/eventually.ts";
import { send, openCluster, openScores } from "../../support/scores_cluster.ts";
import { ScoresProxy } from "../../support/scores_proxy.ts";

/** SSE client that records each event as `name data` and tracks the last event id. */
class Reader {
  readonly events: string[] = [];
  lastId = "";
  readonly #abort = new AbortController();

  constructor({ url }: { readonly url: string }, lastId?: string) {
    void this.#read(`${url}events`, lastId).catch(() => {});
    onTestFinished(() => this.close());
  }

  close(): void {
    this.#abort.abort();
  }

  async #read(url: string, lastId: string | undefined): Promise<void> {
    const headers = lastId === undefined ? {} : { "last-event-id": lastId };
    const { body } = await fetch(url, { headers, signal: this.#abort.signal });
    let text = "";
    for await (const chunk of body!.pipeThrough(new TextDecoderStream())) {
      const blocks = (text + chunk).split("\n\n");
      text = blocks.pop()!;
      for (const block of blocks) this.#record(block);
    }
  }

  #record(block: string): void {
    const fields = new Map(
      block.split("\n").map((line) => line.split(": ", 2) as [string, string]),
    );
    this.lastId = fields.get("id") ?? this.lastId;
    const data = /^data: (.*)$/m.exec(block)?.[1]?.replace(/,"timestamp":\d+/, "");
    if (data !== undefined) this.events.push(`${fields.get("event")} ${data}`);
  }
}

test("resumes from Last-Event-ID and sends a reset if the id is unknown", async () => {
  const [a, b] = await openCluster(2);
  const reader = new Reader(a!);
  await eventually(() => reader.events.length === 1);
  await send(b!, "POST /update?playerId=eve&score=1");
  await eventually(() => reader.events.length === 2);
  expect(reader.events).toEqual(["reset {}", 'player {"rank":1,"id":"eve","score":1}']);
  reader.close();

  for (let score = 2; score <= 9; score++)
    await send(a!, `POST /update?playerId=eve&score=${score}`);
  await send(a!, "POST /update?playerId=event:%20x&score=10");
  await send(a!, "PUT /players/gone", { body: '{"score":1}' });
  await send(a!, "DELETE /players/gone");
  const resumed = new Reader(a!, reader.lastId);
  await eventually(() => resumed.events.length === 3);
  expect(resumed.events).toEqual([
    'player {"rank":2,"id":"eve","score":9}',
    'player {"rank":1,"id":"event: x","score":10}',
    'player {"id":"gone","deleted":true}',
  ]);

  const elsewhere = new Reader(b!, resumed.lastId);
  await eventually(() => elsewhere.events.length === 1);
  expect(elsewhere.events).toEqual(["reset {}"]);
});

test("streams events through a buffering proxy", async () => {
  const node = await openScores();
  const reader = new Reader(await ScoresProxy.open(() => node));
  await eventually(() => reader.events.length === 1);
  expect(reader.events).toEqual(["reset {}"]);
});
