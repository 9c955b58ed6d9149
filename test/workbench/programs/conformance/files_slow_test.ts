import assert from "node:assert/strict";
import { type EventEmitter, once } from "node:events";
import fs from "node:fs";
import fsp from "node:fs/promises";
import { devNull, tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { pipeline } from "node:stream/promises";
import { pathToFileURL } from "node:url";
import { promisify } from "node:util";
import { expect, it, onTestFinished } from "vitest";
import { runProgram } from "../../../../workbench/programs/run.ts";
import { REQUIRES_LINUX } from "../../../support/requirements.ts";
import { seeds } from "../../../support/runs.ts";

/** Returns the absolute path of a name in an empty directory. */
type At = (name: string) => string;

/** Calls a function of node:fs in one of its three forms. */
type Call = (name: string, ...args: unknown[]) => Promise<unknown>;

const FORMS: Record<string, Call> = {
  sync: async (name, ...args) => (Reflect.get(fs, `${name}Sync`) as Function)(...args),
  callback: (name, ...args) => promisify(Reflect.get(fs, name) as Function)(...args),
  promise: (name, ...args) => (Reflect.get(fsp, name) as Function)(...args),
};

function conforms(name: string, check: (at: At) => Promise<void>): void {
  // The simulation follows Linux, so other systems are no reference for it.
  it(`${name}: on the real file system`, REQUIRES_LINUX, async () => {
    const directory = fs.realpathSync(fs.mkdtempSync(join(tmpdir(), "hearsay-files-")));
    onTestFinished(() => fs.rmSync(directory, { recursive: true }));
    await expect(check((file) => join(directory, file))).resolves.toBeUndefined();
  });

  it(`${name}: in the simulation`, async () => {
    for (const seed of seeds(1, 20)) {
      const run = await runProgram(() => check((file) => join("/data", file)), { seed });
      expect(run.failure).toBeUndefined();
    }
  });
}

for (const [form, call] of Object.entries(FORMS)) {
  conforms(`whole files are written, copied, renamed and removed (${form})`, async (at) => {
    await call("writeFile", at("a"), "a long text");
    await call("writeFile", pathToFileURL(at("a")), "6869", { encoding: "hex", flush: true });
    await call("appendFile", Buffer.from(at("a")), new Uint8Array([33]));
    assert.deepEqual(await call("readFile", at("a")), Buffer.from("hi!"));
    await call("copyFile", at("a"), at("b"));
    await call("truncate", at("b"), 2);
    await call("writeFile", at("b"), "H", { flag: "r+" });
    await call("rename", at("b"), at("a"));
    assert.equal(await call("readFile", at("a"), "utf8"), "Hi");
    assert.deepEqual(await call("readdir", at("")), ["a"]);
    assert.equal(await call("realpath", `${at("")}/./a`), at("a"));
    await call("access", at("a"), fs.constants.W_OK);
    await call("unlink", at("a"));
    await call("rm", at("a"), { force: true });
    assert.equal(fs.existsSync(at("a")), false);
  });

  conforms(`directories are created, listed and removed (${form})`, async (at) => {
    assert.equal(await call("mkdir", at("a/b"), { recursive: true }), at("a"));
    assert.equal(await call("mkdir", at("a/b"), { recursive: true }), undefined);
    assert.equal(await call("mkdir", at("c"), 0o700), undefined);
    await call("writeFile", at("a/b/file"), "abc", { mode: 0o600 });
    const names = (await call("readdir", at(""), { recursive: true })) as string[];
    assert.deepEqual(names.sort(), ["a", join("a/b"), join("a/b/file"), "c"]);
    const [entry] = (await call("readdir", at("a"), { withFileTypes: true })) as fs.Dirent[];
    assert.deepEqual([entry!.name, entry!.parentPath, entry!.isDirectory()], ["b", at("a"), true]);
    const stats = (await call("stat", at("a/b/file"))) as fs.Stats;
    assert.deepEqual([stats.isFile(), stats.size, stats.mode, stats.nlink], [true, 3, 0o100600, 1]);
    assert.ok(stats instanceof fs.Stats && stats.mtime.getFullYear() > 2020);
    assert.equal(((await call("lstat", at("c"))) as fs.Stats).mode, 0o40700);
    await call("rmdir", at("c"));
    await call("rm", at("a"), { recursive: true });
    assert.deepEqual(await call("readdir", at("")), []);
  });

  conforms(`modes, owners and times are recorded (${form})`, async (at) => {
    const directory = (await call("mkdtemp", at("a-"))) as string;
    assert.match(directory, /a-\w{6}$/);
    assert.notEqual(await call("mkdtemp", at("a-")), directory);
    assert.equal(fs.statSync(directory).mode, 0o40700);
    fs.writeFileSync(at("file"), "abc");
    for (const path of [directory, at("file")]) {
      const { uid, gid } = fs.statSync(path);
      await call("chmod", path, "772");
      await call("chown", path, uid, -1);
      await call("utimes", path, 1.5, new Date(2250));
      const stats = fs.statSync(path);
      assert.deepEqual([stats.mode & 0o777, stats.uid, stats.gid], [0o772, uid, gid]);
      assert.deepEqual([stats.atimeMs, stats.mtime.getTime()], [1500, 2250]);
      await call("lchown", path, -1, gid);
      await call("lutimes", path, 3, 2.25);
      const link = fs.lstatSync(path);
      assert.deepEqual([link.uid, link.gid, link.atimeMs], [uid, gid, 3000]);
    }
    const big = (await call("stat", at("file"), { bigint: true })) as fs.BigIntStats;
    assert.deepEqual([big.size, big.mtimeMs, big.mtimeNs], [3n, 2250n, 2_250_000_000n]);
    assert.deepEqual([big.isFile(), big.isDirectory(), big.mtime], [true, false, new Date(2250)]);
    const { bavail, bsize } = (await call("statfs", directory)) as fs.StatsFs;
    assert.ok(bavail * bsize > 0);
    await call("copyFile", at("file"), at("copy"));
    assert.equal(fs.statSync(at("copy")).mode, 0o100772);
    await call("rename", at("copy"), join(directory, "copy"));
    assert.ok(fs.statSync(directory).mtimeMs > 2250);
  });

  conforms(`directories are renamed and opened, and files linked (${form})`, async (at) => {
    fs.mkdirSync(at("a/b"), { recursive: true, mode: 0o700 });
    fs.writeFileSync(at("a/b/file"), "text");
    await call("rename", at("a"), at("c"));
    await call("link", at("c/b/file"), at("c/link"));
    fs.appendFileSync(at("c/link"), "!");
    assert.equal(fs.readFileSync(at("c/b/file"), "utf8"), "text!");
    assert.deepEqual([fs.statSync(at("c/link")).nlink, fs.statSync(at("c/b")).mode], [2, 0o40700]);
    const names: string[] = [];
    for await (const { name } of (await call("opendir", at("c"))) as fs.Dir) names.push(name);
    assert.deepEqual([names.sort(), fs.readdirSync(at(""))], [["b", "link"], ["c"]]);
    await assert.rejects(call("rename", at("c"), at("c/b/d")), { code: "EINVAL" });
    await assert.rejects(call("rename", at("c/b"), at("c/link")), { code: "ENOTDIR" });
    fs.mkdirSync(at("empty"));
    await assert.rejects(call("rename", at("empty"), at("c")), { code: "ENOTEMPTY" });
    await assert.rejects(call("link", at("c/b/file"), at("c/link")), { code: "EEXIST" });
    await assert.rejects(call("readlink", at("c/link")), { code: "EINVAL" });
  });

  conforms(`cp copies files and trees (${form})`, async (at) => {
    const recursive = true;
    fs.mkdirSync(at("a/b"), { recursive });
    fs.chmodSync(at("a/b"), 0o772);
    for (const name of ["a/b/file", "a/skipped"]) fs.writeFileSync(at(name), "old");
    fs.utimesSync(at("a/b/file"), 1, 2);
    const filter = (path: string): boolean => path !== at("a/skipped");
    await call("cp", at("a"), at("c/d"), { recursive, filter, preserveTimestamps: true });
    assert.deepEqual(fs.readdirSync(at("c/d"), { recursive }), ["b", join("b/file")]);
    assert.equal(fs.statSync(at("c/d/b")).mode, 0o40772);
    assert.equal(fs.statSync(at("c/d/b/file")).mtimeMs, 2000);
    fs.writeFileSync(at("a/b/file"), "new");
    await call("cp", at("a"), at("c/d"), { recursive, force: false });
    assert.equal(fs.readFileSync(at("c/d/b/file"), "utf8"), "old");
    assert.equal(fs.readFileSync(at("c/d/skipped"), "utf8"), "old");
    // The old file is replaced, not overwritten, so its other name keeps the content.
    fs.linkSync(at("c/d/b/file"), at("link"));
    await call("cp", at("a/b/file"), at("c/d/b/file"));
    assert.equal(fs.readFileSync(at("c/d/b/file"), "utf8"), "new");
    assert.equal(fs.readFileSync(at("link"), "utf8"), "old");
    fs.linkSync(at("link"), at("twin"));
    const errors: [code: string, from: string, to: string, options?: object][] = [
      ["ENOENT", "none", "e"],
      ["ERR_FS_EISDIR", "a", "e"],
      ["ERR_FS_CP_DIR_TO_NON_DIR", "a", "link", { recursive }],
      ["ERR_FS_CP_NON_DIR_TO_DIR", "link", "a"],
      ["ERR_FS_CP_EINVAL", "link", "twin"],
      ["ERR_FS_CP_EINVAL", "a", "a/b/e", { recursive }],
      ["ERR_FS_CP_EEXIST", "link", "a/skipped", { force: false, errorOnExist: true }],
    ];
    for (const [code, from, to, options = {}] of errors)
      await assert.rejects(call("cp", at(from), at(to), options), { code });
  });

  conforms(`the null device discards what is written (${form})`, async () => {
    await call("appendFile", devNull, "text");
    assert.equal(await call("readFile", devNull, "utf8"), "");
    await call("access", devNull, fs.constants.W_OK);
    const stats = (await call("stat", devNull)) as fs.Stats;
    assert.deepEqual([stats.isCharacterDevice(), stats.mode & 0o777], [true, 0o666]);
    await pipeline(["text"], fs.createWriteStream(devNull));
  });

  conforms(`errors have the system's codes and messages (${form})`, async (at) => {
    const file = at("file");
    const full = at("full");
    const none = at("none");
    const deep = at("none/a");
    fs.writeFileSync(file, "");
    fs.mkdirSync(at("full/a"), { recursive: true });
    const missing = "ENOENT: no such file or directory";
    const errors: [message: string, name: string, ...args: unknown[]][] = [
      [`${missing}, open '${none}'`, "readFile", none],
      [`${missing}, open '${deep}'`, "writeFile", deep, ""],
      [`${missing}, open ''`, "readFile", ""],
      [`${missing}, stat '${none}'`, "stat", none],
      [`${missing}, lstat '${none}'`, "lstat", none],
      [`${missing}, access '${none}'`, "access", none],
      [`${missing}, unlink '${none}'`, "unlink", none],
      [`${missing}, chmod '${none}'`, "chmod", none, 0],
      [`${missing}, chown '${none}'`, "chown", none, 0, 0],
      [`${missing}, utime '${none}'`, "utimes", none, 0, 0],
      [`${missing}, scandir '${none}'`, "readdir", none],
      [`${missing}, mkdir '${deep}'`, "mkdir", deep],
      [`${missing}, rename '${none}' -> '${file}'`, "rename", none, file],
      [`${missing}, rename '${file}' -> '${deep}'`, "rename", file, deep],
      [`${missing}, copyfile '${none}' -> '${file}'`, "copyFile", none, file],
      [`EEXIST: file already exists, open '${file}'`, "writeFile", file, "", { flag: "wx" }],
      [`EEXIST: file already exists, mkdir '${full}'`, "mkdir", full],
      [`ENOTDIR: not a directory, open '${file}/a'`, "readFile", `${file}/a`],
      [`ENOTDIR: not a directory, scandir '${file}'`, "readdir", file],
      [`ENOTDIR: not a directory, rmdir '${file}'`, "rmdir", file],
      [`ENOTEMPTY: directory not empty, rmdir '${full}'`, "rmdir", full],
      [`EISDIR: illegal operation on a directory, open '${full}'`, "writeFile", full, ""],
    ];
    for (const [message, name, ...args] of errors)
      await assert.rejects(call(name, ...args), { message, code: message.split(":")[0] });
    await assert.rejects(call("readFile", none), {
      errno: process.platform === "win32" ? -4058 : -2,
      syscall: "open",
      path: none,
    });
    await assert.rejects(call("readFile", full), { code: "EISDIR" });
    await assert.rejects(call("rm", none), { code: "ENOENT" });
    await assert.rejects(call("rm", full), { code: "ERR_FS_EISDIR" });
    await assert.rejects(call("copyFile", file, file, fs.constants.COPYFILE_EXCL), {
      code: "EEXIST",
    });
    await assert.rejects(call("readFile", undefined), { code: "ERR_INVALID_ARG_TYPE" });
    await assert.rejects(call("writeFile", none, 1), { code: "ERR_INVALID_ARG_TYPE" });
    await assert.rejects(call("writeFile", none, {}), { code: "ERR_INVALID_ARG_TYPE" });
    await assert.rejects(call("open", file, "q"), { code: "ERR_INVALID_ARG_VALUE" });
    assert.equal(fs.existsSync(none), false);
  });
}

conforms("a descriptor keeps its position, its flags and its file", async (at) => {
  const fd = fs.openSync(at("a"), "w+");
  assert.equal(fs.writeSync(fd, "héllo"), 6);
  assert.equal(fs.writeSync(fd, Buffer.from("_H_"), 1, 1, 0), 1);
  assert.equal(fs.writevSync(fd, [Buffer.from("1"), Buffer.from("2")]), 2);
  fs.writeSync(fd, "!", 9);
  const buffer = Buffer.alloc(4, ".");
  assert.equal(fs.readSync(fd, buffer, { offset: 1 }), 2);
  assert.equal(buffer.toString(), ".\0!.");
  assert.equal(fs.readSync(fd, buffer), 0);
  fs.ftruncateSync(fd, 6);
  const appender = fs.openSync(at("a"), "a");
  const reader = fs.openSync(at("a"), "r");
  fs.writeSync(appender, "?");
  assert.throws(() => fs.readSync(appender, buffer), { code: "EBADF" });
  assert.throws(() => fs.writeSync(reader, "x"), { code: "EBADF" });
  assert.throws(() => fs.ftruncateSync(reader), { code: "EINVAL" });
  assert.throws(() => fs.readSync(reader, buffer, 2, 3, 0), { code: "ERR_OUT_OF_RANGE" });
  fs.unlinkSync(at("a"));
  assert.equal(fs.fstatSync(fd).nlink, 0);
  const { bytesRead } = await promisify(fs.read)(reader, buffer, 0, 1, null);
  assert.deepEqual([bytesRead, fs.readFileSync(reader, "utf8")], [1, "éllo?"]);
  fs.fdatasyncSync(fd);
  for (const each of [fd, appender, reader]) await promisify(fs.close)(each);
  assert.throws(() => fs.fsyncSync(fd), { message: "EBADF: bad file descriptor, fsync" });
  assert.equal(fs.statSync(at("a"), { throwIfNoEntry: false }), undefined);
  // oxlint-disable-next-line typescript/no-deprecated
  assert.equal(await promisify(fs.exists)(at("")), true);
});

conforms("a FileHandle reads, writes and syncs", async (at) => {
  const handle = await fsp.open(at("a"), "wx+");
  assert.deepEqual({ ...(await handle.write("one\n")) }, { bytesWritten: 4, buffer: "one\n" });
  await handle.writev([Buffer.from("two"), Buffer.from("\n")]);
  await fsp.appendFile(handle, "three!");
  await handle.truncate(13);
  await Promise.all([handle.sync(), handle.datasync()]);
  const { bytesRead, buffer } = await handle.read({ position: 4, length: 3 });
  assert.equal(buffer.toString("utf8", 0, bytesRead), "two");
  const [stats] = await Promise.all([handle.stat(), handle.close(), handle.close()]);
  assert.deepEqual([stats.size, handle.fd], [13, -1]);
  await assert.rejects(handle.stat(), { code: "EBADF" });
  const lines: string[] = [];
  for await (const line of (await fsp.open(at("a"))).readLines()) lines.push(line);
  assert.deepEqual(lines, ["one", "two", "three"]);
  const directory = await fsp.open(at(""));
  await directory.sync();
  await directory.close();
});

conforms("a FileHandle changes metadata, and emits close", async (at) => {
  fs.writeFileSync(at("a"), "abc");
  const handle = await fsp.open(at("a"));
  await handle.chmod(0o600);
  await handle.chown(-1, -1);
  await handle.utimes(1, 2);
  const { mode, mtimeMs } = await handle.stat();
  assert.deepEqual([mode, mtimeMs], [0o100600, 2000]);
  const { bytesRead, buffers } = await handle.readv([Buffer.alloc(1), Buffer.alloc(1)], 1);
  assert.deepEqual([bytesRead, buffers.join()], [2, "b,c"]);
  await Promise.all([once(handle as unknown as EventEmitter, "close"), handle.close()]);
});

conforms("streams write and read in chunks, with backpressure", async (at) => {
  const chunks = ["a", "b", "c"].map((letter) => letter.repeat(50_000));
  await pipeline(chunks, fs.createWriteStream(at("a"), { flush: true }));
  const appender = fs.createWriteStream("", { fd: await fsp.open(at("a"), "a") });
  await pipeline(fs.createReadStream(at("a"), { start: 49_999, end: 50_000 }), appender);
  assert.equal(await text(fs.createReadStream(at("a"))), `${chunks.join("")}ab`);
  const slow = fs.createWriteStream(at("c"), { highWaterMark: 4 });
  assert.deepEqual([slow.write("ab"), slow.write("cd")], [true, false]);
  await once(slow, "drain");
  assert.equal(fs.readFileSync(at("c"), "utf8"), "abcd");
  await once(slow.end(), "close");
  const [error] = (await once(fs.createReadStream(at("none")), "error")) as [{ code: string }];
  assert.equal(error.code, "ENOENT");
  await fsp.writeFile(at("b"), fs.createReadStream(at("a"), { end: 1 }));
  await fsp.appendFile(at("b"), ["b", "c"] as never);
  assert.equal(fs.readFileSync(at("b"), "utf8"), "aabc");
});

conforms("an aborted signal stops a write before it starts", async (at) => {
  const signal = AbortSignal.abort();
  await assert.rejects(fsp.writeFile(at("a"), "text", { signal }), { name: "AbortError" });
  assert.equal(fs.existsSync(at("a")), false);
});
