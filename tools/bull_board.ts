/**
 * Serves Bull Board for the BullMQ queues of a run. Bull Board is a development dependency, so this
 * works only in a clone.
 *
 * ```sh
 * npm run bull-board -- demo
 * ```
 *
 * @module
 */
import { createBullBoard } from "@bull-board/api";
import { BullMQAdapter } from "@bull-board/api/bullMQAdapter";
import { ExpressAdapter } from "@bull-board/express";
import { Queue } from "bullmq";
import express from "express";
import { commandOnRun, type OpenRun, type RunFlags, withRun } from "../cli/run/open_run.ts";
import { keepServingUntilSignal } from "../cli/shared/serve.ts";
import { isLoopback } from "../lib/platform/host_check.ts";
import { UserError } from "../lib/platform/user_error.ts";
import { close, connect } from "../redis/connect.ts";
import { type RunName, START_QUEUE } from "../robots/redis/keys.ts";
import { servePages } from "../ui/web/http_server.ts";
import { type Address, bindAddress, LOOPBACK } from "../cli/shared/values.ts";

const PORT_DEFAULT = 3000;

await commandOnRun("npm run bull-board --", "Serve Bull Board for the queues of a run.")
  .option(
    "--bind <address>",
    `loopback address of the page: HOST:PORT, HOST or PORT (default: ${PORT_DEFAULT})`,
    bindAddress(PORT_DEFAULT),
  )
  .action((run: RunName, flags: RunFlags & { bind?: Address }) => {
    const { bind = { host: LOOPBACK, port: PORT_DEFAULT } } = flags;
    if (!isLoopback(bind.host))
      throw new UserError(
        "--bind must be on loopback, because Bull Board has no authentication",
        2,
      );
    return withRun(run, flags, (open) => serveBoard(open, bind));
  })
  .parseAsync()
  .catch((error: unknown) => {
    if (!(error instanceof UserError)) throw error;
    console.error(`bull-board: ${error.message}`);
    process.exitCode = error.exitCode;
  });

async function serveBoard({ store, description, redis }: OpenRun, bind: Address): Promise<void> {
  const connection = connect(redis.url, { role: "bullmq", name: "hearsay-bull-board" });
  const serverAdapter = new ExpressAdapter();
  const board = createBullBoard({ queues: [], serverAdapter });
  const names = new Set<string>();
  const add = ({ prefix, name }: { prefix: string; name: string }): void => {
    if (names.has(name)) return;
    names.add(name);
    // Without `skipMetasUpdate`, opening a queue would overwrite its limit on events.
    const queue = new Queue(name, { prefix, connection, skipMetasUpdate: true });
    queue.on("error", () => {});
    board.addQueue(new BullMQAdapter(queue));
  };
  add({ prefix: store.keys.bull, name: START_QUEUE });
  const app = express().use(serverAdapter.getRouter());
  try {
    const server = await servePages(async (request, response) => {
      // Hosts can join at any time, and each has its own tick queue.
      for (const json of await store.redis.hvals(store.keys.hosts).catch(() => [])) {
        const { number } = JSON.parse(json) as { number: number };
        add(store.keys.tickQueue(number, description.config));
      }
      app(request, response);
    }, bind);
    await keepServingUntilSignal(server, `Bull Board for run ${store.run}`);
  } finally {
    await close(connection);
  }
}
