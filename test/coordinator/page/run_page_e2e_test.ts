/** Tests the live page's server over HTTP: its controls, the change of runs and the shutdown. */
import { expect, onTestFinished, test } from "vitest";

import { type SessionCommand, openRunPage } from "../../../coordinator/page/run_page.ts";
import { removeRunKeys } from "../../../robots/redis/run_keyspace.ts";
import { makeRun } from "../../cli/fixture.ts";
import { eventually } from "../../support/eventually.ts";
import { freshRun, openRedis, redisUrl, startRedis } from "../../support/redis.ts";

const OPTIONS = { host: "127.0.0.1", port: 0, control: true };

test.each([
  { control: false, hasSession: false, quietMs: 60_000, hasHint: false },
  { control: true, hasSession: false, quietMs: 60_000, hasHint: false },
  { control: true, hasSession: true, quietMs: 60_000, hasHint: true },
  { control: true, hasSession: true, quietMs: 300, hasHint: false },
])(
  "offers and accepts only the enabled controls: %j",
  async ({ control, hasSession, quietMs, hasHint }) => {
    const { run, store } = await makeRun({ config: { quietMs } });
    const commands: SessionCommand[] = [];
    const session = hasSession && {
      onSessionCommand: (command: SessionCommand) => void commands.push(command),
    };
    const server = await openRunPage({
      ...OPTIONS,
      run,
      redisUrl: redisUrl(),
      control,
      ...session,
    });
    const page = await (await fetch(server.url)).text();
    const stream = (await fetch(new URL("events", server.url))).text();
    for (const kind of ["end", "cut"]) {
      const headers = { "content-type": "application/json" };
      await fetch(new URL("commands", server.url), {
        method: "POST",
        headers,
        body: JSON.stringify({ kind }),
      });
    }
    expect(server.viewers()).toBe(1);
    await server.close();

    const texts = ['aria-label="Controls"', ">Run again<", "By default, no robot wins"];
    expect(texts.map((text) => page.includes(text))).toEqual([control, hasSession, hasHint]);
    expect(page.match(/id="status"/g)).toHaveLength(1);
    expect(commands).toEqual(hasSession ? ["end"] : []);
    expect((await store.faults.get()).plan!.rules).toHaveLength(control ? 1 : 0);
    expect((await stream).includes("event: shutdown")).toBe(hasSession);
  },
);

test.for(["a new run", "the next attempt"])("follows %s to its own outcome", async (successor) => {
  const { run, store: first } = await makeRun();
  const server = await openRunPage({ ...OPTIONS, run, redisUrl: redisUrl() });
  let feed = "";
  const { body } = await fetch(new URL("events", server.url));
  const closed = body!
    .pipeThrough(new TextDecoderStream())
    .pipeTo(new WritableStream({ write: (text) => void (feed += text) }));
  const count = (name: string) => feed.split(`event: ${name}\n`).length - 1;
  await eventually(() => count("secret") === 1);
  if (successor === "a new run") await server.unfollow();
  await removeRunKeys(first);
  const { store } = await makeRun({ run });
  if (successor === "a new run") server.follow(undefined);
  await eventually(() => count("secret") === 2);
  expect(count("over")).toBe(0);
  await store.end({ cause: "stopped", reason: "stopped by the test" });
  await Promise.all([server.close(), closed]);
  expect(count("over")).toBe(1);
});

test("leaves no connection open after closing, or if the run does not exist", async () => {
  const { url } = await startRedis();
  const options = { ...OPTIONS, run: freshRun(), redisUrl: url };
  await expect(openRunPage(options)).rejects.toThrow(`run ${options.run} not found`);
  await makeRun({ run: options.run, url });
  await (await openRunPage(options)).close();
  const redis = await openRedis(url);
  await eventually(async () => !String(await redis.client("LIST")).includes("hearsay-page"));
});

test("tells the viewer when a command fails because of an outage", async () => {
  const redis = await startRedis();
  const { run } = await makeRun({ url: redis.url });
  const server = await openRunPage({ ...OPTIONS, run, redisUrl: redis.url });
  onTestFinished(() => server.close());
  await redis.stop();
  const response = await fetch(new URL("commands", server.url), {
    method: "POST",
    headers: { "content-type": "application/json" },
    body: JSON.stringify({ kind: "cut" }),
  });
  expect([response.status, await response.text()]).toEqual([500, "Redis is not responding"]);
});
