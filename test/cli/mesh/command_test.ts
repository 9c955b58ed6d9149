/**
 * Goal: what one types at `hearsay mesh` does what it says, and an answer that is empty says so.
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";

import { tempDirectory, hearsay, startHearsay } from "../../support/hearsay.ts";
import { agreement, MeshCommand, soon, startMesh } from "../../support/mesh_command.ts";

test.each([
  ["cannot join through localhost because its port is missing", ["localhost"]],
  ["cannot read the key file /nowhere: there is no such file", ["--key-file", "/nowhere"]],
  ["cannot use the key file /dev/null: there is no key in it", ["--key-file", "/dev/null"]],
  ["cannot listen at 0.0.0.0:0 without --key-file: others can reach it", ["--bind", "0.0.0.0"]],
])("refuses wrong usage: %s", async (problem, args) => {
  const { code, stderr } = await hearsay(["mesh", "a", "0", ...args]);
  expect([code, stderr]).toEqual([2, `hearsay: ${problem}\n`]);
});

test("a key that is too short is refused by the name of its file", async () => {
  const file = join(tempDirectory(), "keys");
  writeFileSync(file, "a key that is long enough\nshort\n");
  const { code, stderr } = await hearsay(["mesh", "a", "0", "--key-file", file]);
  const problem = "a key must have at least 12 characters, and one has 5";
  expect([code, stderr]).toEqual([2, `hearsay: cannot use the key file ${file}: ${problem}\n`]);
});

test("a node with the name of the one it joins through is told so, and leaves", async () => {
  const first = new MeshCommand("a", "0");
  await first.ask("set x 1");
  const { address } = (await first.ask("status")) as { address: string };
  const { finished } = startHearsay(["mesh", "a", "0", ...address.split(":")], { hasInput: true });
  const { code, stderr } = await finished;
  const problem = "cannot join the mesh because another node is named a";
  expect([code, stderr]).toEqual([1, `hearsay: ${problem}\n`]);
  expect(await first.list()).toEqual({ x: 1 });
});

test("what is typed in quotes is one text, and what is shown can be typed again", async () => {
  const { process, finished } = startHearsay(["mesh", "a", "0"], { hasInput: true });
  const lines = ['set "two words" a  b', "set five 5", 'set text "5"', 'get "two words"', "list"];
  process.stdin!.end(`${lines.join("\n")}\npartition nobody\n`);
  const { stdout } = await finished;
  expect(stdout.split("\n").slice(3)).toEqual([
    "a  b",
    "five = 5",
    'text = "5"',
    '"two words" = a  b',
    'there is no member "nobody": peers shows all of them',
    "",
  ]);
});

test("a line from a pipe reads what the others hold, and leaves them what it wrote", async () => {
  const first = new MeshCommand("a", "0");
  await first.ask("set greeting hello");
  const { address } = (await first.ask("status")) as { address: string };
  const place = address.split(":");
  const { process, finished } = startHearsay(["mesh", "b", "0", ...place], { hasInput: true });
  process.stdin!.end("get greeting\nset x 1\n");
  const { code, stdout, stderr } = await finished;
  expect({ code, stdout, stderr }).toEqual({ code: 0, stdout: "hello\nok\n", stderr: "" });
  expect(await first.list()).toEqual({ greeting: "hello", x: 1 });
});

test("a line that cannot be carried out, or a mesh that nobody answers for, is a failure", async () => {
  const { process, finished } = startHearsay(["mesh", "b", "0", "127.0.0.1", "9"], {
    hasInput: true,
  });
  process.stdin!.end("foo\nset x 1e999\n");
  const { code, stdout, stderr } = await finished;
  expect(code).toBe(1);
  expect(stdout).toMatch(/^there is no command "foo".*\ncannot keep a value .* got Infinity\n$/);
  expect(stderr).toMatch(/^hearsay: nobody answers at 127.0.0.1:9: .*\n$/);
});

test("a mesh without keys says so", async () => {
  const { process, finished } = startHearsay(["mesh", "a", "0"], { hasInput: true });
  process.stdin!.end("list\nlist x\nkeys\nset x 1\nlist\n");
  const { stdout } = await finished;
  expect(stdout.split("\n")).toEqual([
    "there are no keys yet",
    "there are no keys that begin with x",
    "there is no key file: start with --key-file",
    "ok",
    "x = 1",
    "",
  ]);
});

test("nodes take the keys in their key file while they run", async () => {
  const file = join(tempDirectory(), "keys");
  const [old, next] = ["the first key of all", "the second key of all"];
  writeFileSync(file, `${old}\n`);
  const nodes = await startMesh(["a", "b"], "--key-file", file);
  for (const lines of [[old, next], [next, old], [next]]) {
    writeFileSync(file, lines.join("\n"));
    for (const node of nodes) expect(await node.ask("keys")).toBe(lines.length);
  }
  const { address } = (await nodes[0]!.ask("status")) as { address: string };
  const late = new MeshCommand("c", "0", ...address.split(":"), "--key-file", file);
  await late.ask("set c 1");
  await soon(async () => expect(await agreement([...nodes, late])).toEqual({ c: 1 }));
  writeFileSync(file, "");
  expect(await late.ask("keys")).toEqual({
    error: `cannot use the key file ${file}: there is no key in it`,
  });
});
