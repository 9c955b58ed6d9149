/**
 * Tests that a standalone robot executes pause and kill commands.
 *
 * @module
 */
import { readFile } from "node:fs/promises";
import { expect, test } from "vitest";

import { sendControl } from "../../../coordinator/host/control.ts";
import { eventOf } from "../../../robots/redis/event_stream.ts";
import { robotId } from "../../../lib/ids.ts";
import { StreamEntry } from "../../../robots/transport/stream_entry.ts";
import { eventually } from "../../support/eventually.ts";
import { tempDirectory, startHearsay } from "../../support/hearsay.ts";
import { redisUrl } from "../../support/redis.ts";
import { makeRun } from "../fixture.ts";
import { gatedSleep } from "../../support/gated_sleep.ts";

test.runIf(process.platform === "linux")(
  "a standalone robot pauses on request, resumes and reports the fault",
  async () => {
    const { run, store } = await makeRun({ config: { quietMs: 60_000 } });
    const r1 = robotId("r1");
    const locationArgs = ["--redis", redisUrl, "--dir", tempDirectory()];
    const sleep = gatedSleep();
    const running = startHearsay(["robot", run, "--robot", r1, ...locationArgs], {
      env: sleep.env,
    });
    const faults = async () => {
      const rows = await store.redis.xrangeBuffer(store.keys.events, "-", "+");
      const events = rows.map((row) => eventOf(new StreamEntry(...row)));
      return events.flatMap((event) => (event?.kind === "faulted" ? [event] : []));
    };
    await eventually(async () => (await store.redis.xlen(store.keys.events)) > 0);
    const { pid } = (await store.rosterEntry(r1))!;
    const isStopped = async (): Promise<boolean> =>
      /\) T /.test(await readFile(`/proc/${pid}/stat`, "utf8"));
    const target = { robot: r1, forMs: 400 } as const;
    await sendControl(store.redis, store.keys, { command: "pause", reason: "stop r1", ...target });
    await eventually(isStopped);
    sleep.open();
    await eventually(async () => !(await isStopped()));
    expect(await faults()).toMatchObject([
      { robot: r1, generation: 1, count: 1, reason: "stop r1" },
    ]);
    await sendControl(store.redis, store.keys, { command: "kill", reason: "kill r1", ...target });
    expect((await running.finished).code).not.toBe(0);
    expect((await faults()).map(({ reason }) => reason)).toEqual(["stop r1", "kill r1"]);
  },
);
