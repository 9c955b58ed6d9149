/** Tests the `hearsay mesh` command and its shell. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, onTestFinished, test } from "vitest";

import { Mesh } from "../../../mesh/mod.ts";
import { tempDirectory, hearsay, startHearsay } from "../../support/hearsay.ts";
import { waitForConvergence, MeshCommand, waitFor, startMesh } from "../../support/mesh_command.ts";
import { LONG } from "../../support/runs.ts";
import { hearsayInProcess } from "../in_process.ts";

const SILENT = { info() {}, warn() {}, error() {} };

test.each([
  ["cannot join through localhost: missing bootstrap port", ["localhost"]],
  ["cannot read the key file /nowhere: no such file", ["--key-file", "/nowhere"]],
  ["cannot use the key file /dev/null: the file contains no keys", ["--key-file", "/dev/null"]],
  [
    "cannot listen on 0.0.0.0:0 without --key-file: the address is reachable from other machines",
    ["--bind", "0.0.0.0"],
  ],
])("exits with a usage error: %s", async (problem, args) => {
  const { code, stderr } = await hearsayInProcess(["mesh", "a", "0", ...args]);
  expect([code, stderr]).toEqual([2, `hearsay: ${problem}\n`]);
});

test("includes the key file's path in the error if an encryption key is too short", async () => {
  const file = join(tempDirectory(), "keys");
  writeFileSync(file, `${"0".repeat(64)}\npassphrase: short\n`);
  const { code, stderr } = await hearsayInProcess(["mesh", "a", "0", "--key-file", file]);
  const problem = "a key must have at least 12 characters, got 5";
  expect([code, stderr]).toEqual([2, `hearsay: cannot use the key file ${file}: ${problem}\n`]);
});

test("exits with an error if the seed peer has the same ID", async () => {
  const first = new MeshCommand("a", "0");
  await first.request("set x 1");
  const { address } = (await first.request("status")) as { address: string };
  const { finished } = startHearsay(["mesh", "a", "0", ...address.split(":")], { hasInput: true });
  const { code, stderr } = await finished;
  const problem = "cannot join the mesh: another node is named a";
  expect([code, stderr]).toEqual([1, `hearsay: ${problem}\n`]);
  expect(await first.list()).toEqual({ x: 1 });
});

test("uses the same quoting rules for input and output", async () => {
  const { process, finished } = startHearsay(["mesh", "a", "0"], { hasInput: true });
  const lines = ['set "two words" a  b', "set five 5", 'set text "5"', 'get "two words"', "list"];
  process.stdin!.end(`${lines.join("\n")}\npartition missing\n`);
  const { stdout } = await finished;
  expect(stdout.split("\n").slice(3)).toEqual([
    "a  b",
    "five = 5",
    'text = "5"',
    '"two words" = a  b',
    'unknown member "missing"; type "peers" to list members',
    "",
  ]);
});

async function runScript(lines: readonly string[], ...flags: string[]) {
  const { process, finished } = startHearsay(["mesh", ...flags], { hasInput: true });
  process.stdin!.end(`${lines.join("\n")}\n`);
  const { code, stdout } = await finished;
  return { code, lines: stdout.trimEnd().split("\n") };
}

test("keeps a number as typed, and accepts both names of 'delete'", async () => {
  const texts = ["1.10", "1e3", "-0", "007", "12345678901234567890", "1.5", "-7"];
  const sets = texts.map((text, i) => `set ${i} ${text}`);
  const deletes = ["set a 1", "set b 1", "delete a", "del b"];
  const { lines } = await runScript([...sets, ...deletes, "list"], "--json");
  expect(Object.values(JSON.parse(lines.at(-1)!) as object)).toEqual([
    ...texts.slice(0, 5),
    1.5,
    -7,
  ]);
});

test("rejects surplus arguments, and runs nothing after 'quit'", async () => {
  expect(
    await runScript(["delete a b", "watch of", "heal a", "quit now", "quit", "set a 1"]),
  ).toEqual({
    code: 2,
    lines: ["usage: delete KEY", "usage: watch [off]", "usage: heal", "usage: quit"],
  });
});

test("rejects a key with an unclosed quote", async () => {
  expect(await runScript(['set "my key 1', "list"])).toEqual({
    code: 2,
    lines: [expect.stringContaining('invalid quoted argument "my'), "no keys yet"],
  });
});

test("escapes control characters in a form that can be typed again", async () => {
  await using app = await Mesh.open();
  const value = "\u001b]52;c;aGVsbG8K\u0007\r\u009b\u202e\u{e0001}";
  const quoted = String.raw`"\u001b]52;c;aGVsbG8K\u0007\r\u009b\u202e\udb40\udc01"`;
  app.set(value, value);
  const script = ["list", `get ${quoted}`, "watch", `set copy ${quoted}`, "get \u001b"];
  const { lines } = await runScript(script, "--peers", app.status().address, "--id", "a");
  expect(lines).toEqual([
    `${quoted} = ${quoted}`,
    quoted,
    "ok",
    `copy = ${quoted} (a)`,
    "ok",
    String.raw`key not found: "\u001b"`,
  ]);
  expect(app.get("copy")).toBe(value);
});

test("reports a write that has lost a conflict, but not one that was overwritten", async () => {
  await using peer = await Mesh.open({ id: "b", logger: SILENT });
  const flags = ["--id", "a", "--peers", peer.status().address];
  const { process, stdout } = startHearsay(["mesh", ...flags], { hasInput: true });
  process.stdin!.write("watch\nset size 1\n");
  await waitFor(async () => expect(peer.get("size")).toBe(1));
  peer.set("size", 2);
  await waitFor(async () => expect(stdout()).toContain("size = 2 (b)"));
  peer.partition("all");
  process.stdin!.write("set color blue\n");
  await waitFor(async () => expect(stdout()).toContain("color = blue (a)"));
  peer.set("color", "green");
  peer.partition([]);
  await waitFor(async () =>
    expect(stdout().match(/^conflict.*/gm)).toEqual([
      "conflict: color = green (b) replaced your blue",
    ]),
  );
});

test("syncs with the cluster before and after running piped commands", async () => {
  const first = new MeshCommand("a", "0");
  await first.request("set message hello");
  const { address } = (await first.request("status")) as { address: string };
  const seed = address.split(":");
  const { process, finished } = startHearsay(["mesh", "b", "0", ...seed], { hasInput: true });
  process.stdin!.end("get message\nset x 1\n");
  const { code, stdout, stderr } = await finished;
  expect({ code, stdout, stderr }).toEqual({ code: 0, stdout: "hello\nok\n", stderr: "" });
  expect(await first.list()).toEqual({ message: "hello", x: 1 });
});

test("passes on the data that it took from a node that has left", async () => {
  const [leaves, stays] = await Promise.all([Mesh.open(), Mesh.open({ logger: SILENT })]);
  onTestFinished(() => stays.close());
  const { process, finished } = startHearsay(["mesh", "--peers", leaves.status().address], {
    hasInput: true,
  });
  leaves.set("x", 1);
  await waitFor(async () => expect(leaves.peers).toHaveLength(1));
  const { address } = leaves.peers[0]!;
  await leaves.drain();
  await leaves.close();
  // The newcomer would pull the data by itself, so let the shell exit as soon as they have met.
  await stays.join([address]);
  stays.partition("all");
  process.stdin!.end();
  await Promise.race([finished, sleep(500)]);
  stays.partition([]);
  await finished;
  expect(stays.get("x")).toBe(1);
});

test("exits with code 1 when a command is invalid or the seed peer does not respond", async () => {
  const { process, finished } = startHearsay(["mesh", "b", "0", "127.0.0.1", "9"], {
    hasInput: true,
  });
  process.stdin!.end("foo\nset x [1e999]\n");
  const { code, stdout, stderr } = await finished;
  expect(code).toBe(1);
  expect(stdout).toMatch(/^unknown command "foo".*\nvalue must be JSON .* got Infinity\n$/);
  expect(stderr).toContain("hearsay: cannot sync: a seed does not respond");
  expect(stderr).toContain("set --bootstrap-expect to 1");
});

test("exits with code 1 if a script gets only the data on disk", LONG, async () => {
  const dir = tempDirectory();
  const earlier = await Mesh.open({ dir });
  earlier.set("x", 1);
  await earlier.close();
  const { code, stderr } = await hearsay(["mesh", "--peers", "127.0.0.1:9", "--data-dir", dir]);
  expect(code).toBe(1);
  expect(stderr).toContain("joining with the data on disk");
});

test("with HEARSAY_BOOTSTRAP_EXPECT=1, starts a new mesh although the seed is silent", async () => {
  const env = { HEARSAY_BOOTSTRAP_EXPECT: "1" };
  const { code } = await hearsay(["mesh", "--peers", "127.0.0.1:9"], { env });
  expect(code).toBe(0);
});

test("prints a helpful message if the store is empty or no key file is configured", async () => {
  const { process, finished } = startHearsay(["mesh", "a", "0"], { hasInput: true });
  process.stdin!.end("list\nlist x\nkeys\nset x 1\nlist\n");
  const { stdout } = await finished;
  expect(stdout.split("\n")).toEqual([
    "no keys yet",
    "no keys with prefix x",
    "cannot reload keys: the node was started without --key-file",
    "ok",
    "x = 1",
    "",
  ]);
});

test("the 'keys' command reloads the encryption key file while the node is running", async () => {
  const file = join(tempDirectory(), "keys");
  const old = "passphrase: the old passphrase";
  const next = "0123456789abcdef".repeat(4);
  writeFileSync(file, "the old passphrase\n");
  const nodes = await startMesh(["a", "b"], "--key-file", file);
  for (const lines of [[old, next], [next, old], [next]]) {
    writeFileSync(file, lines.join("\n"));
    for (const node of nodes) expect(await node.request("keys")).toBe(lines.length);
  }
  const { address } = (await nodes[0]!.request("status")) as { address: string };
  const late = new MeshCommand("c", "0", ...address.split(":"), "--key-file", file);
  await late.request("set c 1");
  await waitFor(async () => expect(await waitForConvergence([...nodes, late])).toEqual({ c: 1 }));
  writeFileSync(file, "");
  expect(await late.request("keys")).toEqual({
    error: `cannot use the key file ${file}: the file contains no keys`,
  });
});

test("joins a library node using environment variables and a generated key", async () => {
  const { stdout: key } = await hearsayInProcess(["mesh", "keygen"]);
  expect(key).toMatch(/^[\da-f]{64}\n$/);
  const file = join(tempDirectory(), "keys");
  writeFileSync(file, `# the cluster key\n${key}`);
  const mesh = await Mesh.open({ cluster: "blue", keys: [key], logger: SILENT });
  onTestFinished(() => mesh.close());
  const env = {
    HEARSAY_ID: "b",
    HEARSAY_BIND: "0.0.0.0",
    HEARSAY_ADVERTISE: "127.0.0.1:9",
    HEARSAY_PEERS: `127.0.0.1:1,${mesh.status().address}`,
    HEARSAY_CLUSTER: "blue",
    HEARSAY_KEY_FILE: file,
  };
  const { process, stdout } = startHearsay(["mesh"], { env, hasInput: true });
  await waitFor(async () => {
    process.stdin!.write("status\n");
    expect(stdout()).toContain(`seed ${mesh.status().address} connected\n`);
  });
  expect(stdout()).toContain("b at 127.0.0.1:9:");
});

test.each([[["mesh"]], [["chat", "bots", "1"]]])(
  "%j names the flag to check if a seed refuses it",
  async (command) => {
    const mesh = await Mesh.open({ logger: SILENT });
    onTestFinished(() => mesh.close());
    const flags = ["--bind", "127.0.0.1:0", "--cluster", "blue", "--peers", mesh.status().address];
    const { stderr } = startHearsay([...command, ...flags], { hasInput: true });
    await waitFor(async () =>
      expect(stderr()).toMatch(/^hearsay: cannot join through .*--cluster/m),
    );
  },
);

test("prints a storage error as one line", async () => {
  const directory = tempDirectory();
  const file = join(directory, "journal");
  writeFileSync(file, "not a journal");
  const { code, stderr } = await hearsay(["mesh", "a", "0", "--data-dir", directory]);
  expect([code, stderr]).toEqual([
    2,
    `hearsay: cannot read ${file}: not a journal file; move the file aside and restart to resync from peers (if none is running, that can lose writes and undo deletes)\n`,
  ]);
});
