/**
 * Tests atomic file writes.
 *
 * @module
 */
import { mkdir, readdir, readFile, stat, utimes, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { simulate } from "../../../workbench/programs/mod.ts";
import { writeAtomically } from "../../../lib/storage/write_atomically.ts";
import { writeProgram } from "../../workbench/programs/programs.ts";
import { tempDirectory } from "../../support/hearsay.ts";
import { REQUIRES_POSIX } from "../../support/requirements.ts";

test("writes the exact bytes, creates missing directories and leaves no temporary file", async () => {
  const directory = join(tempDirectory(), "a", "b");
  const bytes = Uint8Array.from({ length: 256 }, (_, i) => i);
  await writeAtomically(join(directory, "secret.txt"), bytes, "r1");
  expect(Uint8Array.from(await readFile(join(directory, "secret.txt")))).toEqual(bytes);
  expect(await readdir(directory)).toEqual(["secret.txt"]);
});

test.each([
  ["nothing exists", ""],
  ["another process has created its directories", `fs.mkdirSync("a/b", { recursive: true })`],
  [
    "another process has written it without syncing",
    `fs.mkdirSync("a/b", { recursive: true }); fs.writeFileSync(path, "secret", { mode: 0o600 })`,
  ],
])("the file survives a power cut if %s beforehand", async (_, prepare) => {
  const module = new URL("../../../lib/storage/write_atomically.ts", import.meta.url);
  const main = writeProgram({
    "main.mjs": `import fs from "node:fs";
      import { writeAtomically } from "${module.href}";
      const path = "a/b/secret.txt";
      if (fs.existsSync("started")) console.log(fs.readFileSync(path, "utf8"));
      else {
        fs.writeFileSync("started", "");
        fs.fsyncSync(fs.openSync("."));
        ${prepare};
        void writeAtomically(path, Buffer.from("secret"), "r1");
      }`,
  });
  const lines: string[] = [];
  await simulate({ seeds: 20, shrink: false, out: false }, async (sim) => {
    await sim.host("a", main, { onOutput: (line) => void lines.push(line) });
    await sim.sleep(1000);
    sim.powerCut("a");
    await sim.restart("a");
    await sim.sleep(1);
  });
  expect(new Set(lines)).toEqual(new Set(["secret"]));
});

// Windows cannot replace a file that is open.
test("a concurrent reader never sees a partial file", REQUIRES_POSIX, async () => {
  const path = join(tempDirectory(), "secret.txt");
  const versions = ["a", "b"].map((letter) => Buffer.alloc(4 * 1024 * 1024, letter));
  await writeAtomically(path, versions[0]!, "r1");
  const written = new AbortController();
  const seen = new Set<string>();
  const reading = (async () => {
    while (!written.signal.aborted) {
      const found = await readFile(path);
      seen.add(`${versions.findIndex((bytes) => bytes.equals(found))}`);
    }
  })();
  for (let i = 1; i <= 10; i++) await writeAtomically(path, versions[i % 2]!, "r1");
  written.abort();
  await reading;
  expect([...seen].sort()).toEqual(["0", "1"]);
});

test("does not rewrite a file that already has the same content", async () => {
  const path = join(tempDirectory(), "secret.txt");
  await writeFile(path, "secret", { mode: 0o600 });
  const longAgo = new Date(2001, 1, 1);
  await utimes(path, longAgo, longAgo);
  const { ino } = await stat(path);
  await writeAtomically(path, Buffer.from("secret"), "r1");
  expect(await stat(path)).toMatchObject({ ino, mtime: longAgo });
});

// Windows has no permission bits.
test(
  "restricts an existing file to its owner, even if it has the same content",
  REQUIRES_POSIX,
  async () => {
    const path = join(tempDirectory(), "secret.txt");
    await writeFile(path, "secret", { mode: 0o644 });
    await writeAtomically(path, Buffer.from("secret"), "r1");
    expect((await stat(path)).mode & 0o777).toBe(0o600);
  },
);

test("overwrites an existing file if the content differs", async () => {
  const path = join(tempDirectory(), "secret.txt");
  await writeFile(path, "secret and more");
  await writeAtomically(path, Buffer.from("secret"), "r1");
  expect(await readFile(path, "utf8")).toBe("secret");
});

test("a failed write leaves no temporary file, and retrying the write succeeds", async () => {
  const directory = tempDirectory();
  const path = join(directory, "secret.txt");
  const crash = new Error("crash");
  const interrupted = writeAtomically(path, Buffer.from("secret!"), "r1", async () => {
    const [half, ...others] = await readdir(directory);
    expect(others).toEqual([]);
    expect(await readFile(join(directory, half!), "utf8")).toBe("sec");
    throw crash;
  });
  await expect(interrupted).rejects.toBe(crash);
  expect(await readdir(directory)).toEqual([]);
  let calls = 0;
  const halfway = async (): Promise<void> => void (calls += 1);
  await writeAtomically(path, Buffer.from("secret!"), "r1", halfway);
  expect(calls).toBe(1);
  expect(await readdir(directory)).toEqual(["secret.txt"]);
  expect(await readFile(path, "utf8")).toBe("secret!");
});

test("removes a stale temporary file only if it has the same writer and target path", async () => {
  const directory = tempDirectory();
  const unrelated = [
    ".secret.txt.r2.17.tmp",
    ".other.txt.r1.17.tmp",
    "secret.txt.tmp",
    ".secret.txt",
  ];
  for (const name of [...unrelated, ".secret.txt.r1.17.tmp"]) {
    await writeFile(join(directory, name), "half");
  }
  await writeAtomically(join(directory, "secret.txt"), Buffer.from("secret"), "r1");
  expect((await readdir(directory)).sort()).toEqual([...unrelated, "secret.txt"].sort());
});

test("does not delete another writer's temporary file when the writer names share a prefix", async () => {
  const directory = tempDirectory();
  await writeFile(join(directory, ".secret.txt.r1.b.17.tmp"), "half");
  await writeAtomically(join(directory, "secret.txt"), Buffer.from("secret"), "r1");
  expect(await readdir(directory)).toContain(".secret.txt.r1.b.17.tmp");
});

test("propagates the file system error if the path is not writable", async () => {
  const directory = tempDirectory();
  await writeFile(join(directory, "file"), "");
  await mkdir(join(directory, "secret.txt"));
  const bytes = Buffer.from("secret");
  await expect(writeAtomically(join(directory, "file", "x"), bytes, "r1")).rejects.toMatchObject({
    code: "EEXIST",
  });
  await expect(writeAtomically(join(directory, "secret.txt"), bytes, "r1")).rejects.toMatchObject({
    code: expect.stringMatching(/^(EISDIR|ENOTEMPTY|EEXIST|EPERM)$/) as string,
  });
});
