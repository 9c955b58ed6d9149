/** Tests the order and the progress messages of the search for Redis, with sources that all fail. */
import { expect, onTestFinished, test, vi } from "vitest";

import { type FindOptions, findRedis } from "../../../redis/server/find.ts";
import { REDIS_SOURCES } from "../../../redis/server/sources.ts";

const OPTIONS: FindOptions = {
  env: { HEARSAY_REDIS_PRIVATE: "1" },
  cacheDir: "missing",
  log: () => {},
};

test.for([
  [
    "linux",
    { prefersExecutable: true },
    "PATH, cache, apt, conda, make, Docker or Podman",
    "package, or pass",
  ],
  ["darwin", { allowDownload: false }, "PATH, cache", "valkey`, omit --no-download-redis"],
  [
    "darwin",
    { env: { ...OPTIONS.env, HEARSAY_DOWNLOAD_REDIS: "0" } },
    "PATH, cache",
    "valkey`, unset HEARSAY_DOWNLOAD_REDIS",
  ],
  [
    "win32",
    { env: { ...OPTIONS.env, HEARSAY_DOWNLOAD_REDIS: "0" }, allowDownload: true },
    "Docker or Podman",
    "start Docker, or pass",
  ],
  ["win32", {}, "Docker or Podman", "start Docker, or pass"],
] as const)("on %s with %j, tries %s", async ([platform, options, names, advice]) => {
  vi.spyOn(process, "platform", "get").mockReturnValue(platform);
  const message = await findRedis({ ...OPTIONS, ...options }).then(() => "", String);
  expect(message.match(/(?<=; )[\w ]+(?=: not found)/g)?.join(", ")).toBe(names);
  expect(message).toContain(advice);
});

test("logs each step once, and its progress every ten seconds", async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const source = REDIS_SOURCES.find(({ kind }) => kind === "container")!;
  vi.spyOn(source, "find").mockReturnValue(["a", "b"]);
  vi.spyOn(source, "get").mockImplementation(async (_, { progress }) => {
    for (const step of ["Starting", "Pulling", "Pulling"]) progress(step, "half");
    vi.advanceTimersByTime(10_000);
    progress("Starting");
    throw new Error("no");
  });
  const lines: string[] = [];
  await expect(findRedis({ ...OPTIONS, log: (line) => lines.push(line) })).rejects.toThrow(": no");
  const attempt = [
    "Starting…",
    "Pulling…",
    "  half after 10 s",
    "Starting…",
    "Cannot get Redis from Docker or Podman: no",
  ];
  const notice =
    "Found no Redis. Fetching one in a container; HEARSAY_DOWNLOAD_REDIS=0 prevents this.";
  expect([lines, vi.getTimerCount()]).toEqual([[notice, ...attempt, ...attempt], 0]);
});
