/** Tests `hearsay mesh members`, `get` and `set` against library nodes. */
import { writeFileSync } from "node:fs";
import { networkInterfaces } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";

import { NODE_PLATFORM } from "../../../lib/platform/platform.ts";
import { Mesh } from "../../../mesh/mod.ts";
import { eventually } from "../../support/eventually.ts";
import { hearsay, tempDirectory } from "../../support/hearsay.ts";
import { requires } from "../../support/requirements.ts";
import { runs } from "../../support/runs.ts";
import { hearsayInProcess } from "../in_process.ts";

const HAS_IPV6 = Object.values(networkInterfaces())
  .flat()
  .some((each) => each?.address === "::1");

const logger = { info() {}, warn() {}, error() {} };

function ask(node: Mesh, ...args: string[]) {
  return hearsayInProcess(["mesh", ...args, "--peers", node.status().address]);
}

test("'set' returns once a member has the value, and 'get' prints it as stored", async () => {
  const file = join(tempDirectory(), "key");
  writeFileSync(file, "a key that is long enough\n");
  await using node = await Mesh.open({ keys: ["a key that is long enough"], cluster: "blue" });
  // In a node's container, HEARSAY_BIND and HEARSAY_ID belong to that node.
  const { id, address } = node.status();
  const own = { HEARSAY_ID: id, HEARSAY_BIND: address, HEARSAY_PEERS: address };
  const env = { ...own, HEARSAY_KEY_FILE: file, HEARSAY_CLUSTER: "blue" };
  node.set("version", "1.9");
  const written = await hearsay(["mesh", "set", "version", "1.10"], { env });
  expect(written).toMatchObject({ code: 0, stdout: "ok\n", stderr: "" });
  expect(node.map("").siblings("version")).toMatchObject([{ value: "1.10" }]);
  node.set("text", " two\nlines");
  const read = await hearsay(["mesh", "get", "text"], { env });
  expect(read).toMatchObject({ code: 0, stdout: " two\nlines\n", stderr: "" });
});

test("'get' prints JSON, and exits with 1 if the key does not exist", async () => {
  await using node = await Mesh.open();
  await ask(node, "set", "offset", "-5");
  node.set("five", "5");
  expect((await ask(node, "get", "offset", "--json")).stdout).toBe("-5\n");
  expect((await ask(node, "get", "five", "--json")).stdout).toBe('"5"\n');
  expect(await ask(node, "get", "six")).toMatchObject({
    code: 1,
    stdout: "",
    stderr: "hearsay: cannot get six: key not found\n",
  });
});

test("'members' lists every member, but not the nodes of earlier commands", async () => {
  // All nodes share one thread. On a busy machine, they would suspect each other at the default
  // interval, and the resulting traffic would delay the command by seconds.
  const options = { probeIntervalMs: 10_000, logger };
  await using seed = await Mesh.open({ id: "n0", ...options });
  const peers = [seed.status().address];
  const others = await Promise.all(
    Array.from({ length: runs(3, 40) }, (_, i) =>
      Mesh.open({ id: `n${i + 1}`, peers, ...options }),
    ),
  );
  onTestFinished(async () => void (await Promise.all(others.map((node) => node.close()))));
  // A node that closes before it has heard from anyone cannot announce that it is leaving.
  await Promise.all(others.map((node) => node.joined()));
  await eventually(() => [seed, ...others].every((node) => node.status().alive === others.length));
  const expected = [seed, ...others].map((node) => ({
    id: node.id,
    address: node.status().address,
    status: node === others[0] ? "left" : "alive",
  }));
  await others[0]!.close();
  await eventually(() => seed.status().alive < others.length);
  expect((await ask(seed, "members")).stdout).toMatch(/^id +address +status\nn0 +127\S+ +alive\n/);
  await ask(seed, "set", "a", "1");
  // A node streams events to 16 observers at most, which must not limit this command.
  for (let i = 0; i < 17; i++)
    expect(JSON.parse((await ask(seed, "members", "--json")).stdout)).toEqual(expected);
});

test(
  "connects through a name that has only an IPv6 address",
  requires("IPv6", HAS_IPV6),
  async () => {
    const file = join(tempDirectory(), "key");
    writeFileSync(file, "a key that is long enough\n");
    await using node = await Mesh.open({ keys: ["a key that is long enough"], bind: "[::1]:0" });
    node.set("color", "blue");
    const lookup = vi.spyOn(NODE_PLATFORM, "lookup").mockResolvedValue(["::1"]);
    onTestFinished(() => lookup.mockRestore());
    const seed = node.status().address.replace("[::1]", "app.internal");
    const args = ["mesh", "get", "color", "--peers", seed, "--key-file", file];
    expect(await hearsayInProcess(args)).toMatchObject({ code: 0, stdout: "blue\n" });
  },
);

test("'get' and 'set' do not wait for a member that has just crashed", async () => {
  // The long interval keeps the seed from noticing the crash.
  await using seed = await Mesh.open({ probeIntervalMs: 60_000, logger });
  await using crashed = await Mesh.open({ peers: [seed.status().address], logger });
  await crashed.joined();
  crashed.partition("all");
  // The command's own node needs more than five seconds to detect the crash.
  expect(await ask(seed, "set", "a", "1", "--timeout", "4s")).toMatchObject({ code: 0 });
  expect(await ask(seed, "get", "a", "--timeout", "4s")).toMatchObject({ code: 0, stdout: "1\n" });
});

test("'get' fails if the node is still waiting to start a mesh", async () => {
  const options = { peers: ["127.0.0.1:9"], seedTimeoutMs: 100, logger };
  await using node = await Mesh.open(options);
  expect(await ask(node, "get", "a", "--timeout", "3s")).toMatchObject({
    code: 1,
    stderr: expect.stringContaining("the mesh has not started yet"),
  });
});

test("'set' fails if the only member is leaving, because the write would be lost", async () => {
  await using node = await Mesh.open({ logger });
  await node.drain();
  expect(await ask(node, "set", "a", "1")).toMatchObject({
    code: 1,
    stdout: "",
    stderr: expect.stringContaining("cannot set a: no member confirmed the write"),
  });
});

test("names the cause if a member refuses the command or the value", async () => {
  await using node = await Mesh.open({ logger });
  expect(await ask(node, "members", "--cluster", "other", "--timeout", "1h")).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(/^hearsay: .* the cluster names differ; check --cluster.*\n$/),
  });
  expect(await ask(node, "set", "a", "x".repeat(200_000))).toMatchObject({ code: 2, stdout: "" });
});

test.each([
  [2, "pass --peers", ["get", "a"]],
  [2, "requires --key-file", ["get", "a", "--peers", "192.0.2.1:5001"]],
  [2, "expected the UDP address", ["get", "a", "--peers", "http://127.0.0.1:9"]],
  [2, "both IPv4 and IPv6", ["get", "a", "--peers", "127.0.0.1:9,[::1]:9"]],
  [2, '--peers must come after "get"', ["--peers", "localhost:9", "get", "a"]],
  [
    1,
    "no response from 127.0.0.1:9",
    ["set", "a", "1", "--peers", "127.0.0.1:9", "--timeout", "50ms"],
  ],
])("exits with %i and says: %s", async (code, problem, args) => {
  expect(await hearsayInProcess(["mesh", ...args])).toMatchObject({
    code,
    stdout: "",
    stderr: expect.stringContaining(problem),
  });
});
