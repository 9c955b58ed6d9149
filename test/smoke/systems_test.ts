/** Smoke tests that run the lab, workbench, mesh, leaderboard and chat through the CLI. */
import { join } from "node:path";
import { expect, test } from "vitest";

import { ChatUser } from "../support/chat_user.ts";
import { eventually } from "../support/eventually.ts";
import { freePorts } from "../support/free_ports.ts";
import { hearsay, tempDirectory } from "../support/hearsay.ts";
import { startMesh } from "../support/mesh_command.ts";
import { requiresTerminal } from "../support/requirements.ts";
import { startScores } from "../support/scores_nodes.ts";

test("the simulator runs 10 seeds without an invariant violation", async () => {
  const result = await hearsay(["sim", "--seeds", "1..10", "--swarm", "--jobs", "1"], {
    cwd: tempDirectory(),
  });
  expect(result).toMatchObject({ code: 0, stdout: expect.stringMatching(/^violations +none$/m) });
  // Piped output has no progress bar.
  expect(result.stderr).not.toContain("\u001b");
});

test("the Gossip Glomers echo program passes its test when run as a real process", async () => {
  const script = join(import.meta.dirname, "../../bin/hearsay");
  const bin = process.platform === "win32" ? ["node", "--", `${script}.mjs`] : [script, "--"];
  const options = ["-w", "echo", "--node-count", "1", "--time-limit", "1", "--bin", ...bin];
  const result = await hearsay(["test", ...options, "node", "echo"], {
    cwd: tempDirectory(),
  });
  expect(result).toMatchObject({ code: 0, stdout: expect.stringMatching(/^VALID /) });
});

test("a mesh write reaches a second process over UDP", async () => {
  const [a, b] = await startMesh(["a", "b"]);
  await a!.request("set color blue");
  await eventually(async () => "color" in (await b!.list()));
  expect(await b!.list()).toEqual({ color: "blue" });
});

test("a score written to one server can be read from another", async () => {
  const [a, b] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`) as [string, string];
  await Promise.all([
    startScores(["--id", "a", "--bind", a, "--peers", b]),
    startScores(["--id", "b", "--bind", b, "--peers", a]),
  ]);
  expect((await fetch(`http://${a}/update?playerId=alice&score=100`)).status).toBe(200);
  const readState = async () => (await fetch(`http://${b}/state`)).text();
  await eventually(async () => (await readState()).includes("alice"));
  expect(JSON.parse(await readState())).toMatchObject({ alice: { score: 100 } });
});

test("a chat message reaches a second participant", requiresTerminal(), async () => {
  const address = `127.0.0.1:${(await freePorts(1))[0]}`;
  const alice = new ChatUser("--as", "alice", "--bind", address);
  await alice.waitFor("has joined");
  const options = ["--as", "bob", "--peers", address, "--bind", "127.0.0.1:0"];
  expect(await hearsay(["chat", "say", "lunch is ready", ...options])).toMatchObject({ code: 0 });
  await alice.waitFor("lunch is ready");
});
