import { once } from "node:events";
import fs from "node:fs/promises";
import { syncBuiltinESMExports } from "node:module";
import { type AddressInfo, createServer } from "node:net";
import { basename, join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";

import { redisOfRun } from "../../../cli/shared/find_redis.ts";
import { sleep } from "../../../lib/platform/deadline.ts";
import type { RunName } from "../../../robots/redis/keys.ts";
import { shortenInterval } from "../../coordinator/fakes.ts";
import { redisBinary, redisUrl } from "../../support/redis.ts";
import { tempDirectory } from "../../support/hearsay.ts";
import { hearsayInProcess } from "../in_process.ts";
import { startPrivateServer } from "../../../redis/server/private_server.ts";

const open = () => redisOfRun("demo" as RunName, { redis: redisUrl(), dir: "nfs" });

test("warns of a results directory that hangs, and skips it until it responds", async () => {
  const disk = Promise.withResolvers<[]>();
  const read = vi.spyOn(fs, "readdir").mockReturnValue(disk.promise);
  syncBuiltinESMExports();
  onTestFinished(() => {
    read.mockRestore();
    syncBuiltinESMExports();
  });
  shortenInterval(1000);
  const write = vi.spyOn(process.stderr, "write").mockReturnValue(true);

  await open();
  await open();
  expect(read).toHaveBeenCalledOnce();
  expect(write).toHaveBeenCalledExactlyOnceWith(expect.stringContaining("cannot read nfs"));

  disk.resolve([]);
  await sleep(0);
  await open();
  expect(read).toHaveBeenCalledTimes(2);
});

/** Returns a directory of runs whose only run, `demo`, has these fields in its run.json. */
async function runsWith(fields: object): Promise<string> {
  const dir = tempDirectory();
  await fs.mkdir(join(dir, "demo"));
  await fs.writeFile(join(dir, "demo/run.json"), JSON.stringify({ run: "demo", ...fields }));
  return dir;
}

async function findRecorded(fields: object) {
  return redisOfRun("demo" as RunName, { dir: await runsWith(fields) });
}

/** Starts a server that asks for a password, and records what its clients send. */
async function startEavesdropper(): Promise<{ redis: string; received: () => string }> {
  let received = "";
  const server = createServer((socket) => {
    socket.on("error", () => {});
    socket.on("data", (data) => {
      received += String(data);
      socket.write(
        "-NOAUTH Authentication required.\r\n".repeat(String(data).split("*").length - 1),
      );
    });
  }).listen(0, "127.0.0.1");
  await once(server, "listening");
  onTestFinished(() => void server.close());
  const { port } = server.address() as AddressInfo;
  return { redis: `redis://127.0.0.1:${port}`, received: () => received };
}

test.for(["watch", "status", "host"])(
  "%s sends HEARSAY_REDIS_PASSWORD to the server in run.json only if the user names it too",
  async (name) => {
    const { redis, received } = await startEavesdropper();
    const args = [name, "demo", "--runs-dir", await runsWith({ redis })];
    const env = { HEARSAY_REDIS_PASSWORD: "canary" };
    expect(await hearsayInProcess(args, { env })).toMatchObject({
      code: 2,
      stderr: expect.stringContaining("if you trust it, pass its URL with --redis"),
    });
    expect(received()).not.toContain("canary");
    await hearsayInProcess([...args, "--redis", redis], { env });
    expect(received()).toContain("canary");
  },
);

test("run.json can neither redirect a private server's password nor supply its script", async () => {
  const server = await startPrivateServer(redisBinary(), { password: "canary" });
  onTestFinished(server.stop);
  const { redis, received } = await startEavesdropper();
  const forged = join(tempDirectory(), basename(server.directory));
  await fs.cp(server.directory, forged, { recursive: true });
  await fs.writeFile(join(forged, "redis-cli"), "");

  const own = await findRecorded({
    redis: `redis://127.0.0.1:${server.port}`,
    redisDirectory: forged,
  });
  expect(own.access?.cliCommand).toBeUndefined();
  await fs.writeFile(join(forged, "url"), redis);
  for (const redisDirectory of [server.directory, forged])
    await expect(findRecorded({ redis, redisDirectory })).rejects.toThrow("a password is required");
  expect(received()).not.toContain("canary");
});
