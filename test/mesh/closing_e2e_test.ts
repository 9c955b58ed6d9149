/** Tests the end of a real program without `dir` that has a peer. */
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";

import { Mesh } from "../../mesh/mod.ts";
import { eventually } from "../support/eventually.ts";
import { runMeshProgram, startMeshProgram } from "../support/mesh_program.ts";
import { REQUIRES_POSIX } from "../support/requirements.ts";

const cluster = "closing";

function join(peer: Mesh): string {
  const options = { cluster, peers: [peer.status().address] };
  return `const mesh = await Mesh.open(${JSON.stringify(options)}); await mesh.joined();`;
}

test("the peer has all writes of a program that closes right after them", async () => {
  await using peer = await Mesh.open({ cluster });
  const finished = await runMeshProgram(`${join(peer)}
    for (let i = 0; i < 20_000; i++) mesh.set("k" + i, "v".repeat(200) + Math.random());
    await mesh.close();`);
  expect(finished).toEqual({ code: 0, stdout: "", stderr: "" });
  expect(peer.size).toBe(20_000);
});

test("the tutorial's handler ends a program that writes from a timer", REQUIRES_POSIX, async () => {
  const tutorial = readFileSync(new URL("../../docs/mesh/tutorial.md", import.meta.url), "utf8");
  const [handler] = /^const stop = .*\n.*process\.on.*$/m.exec(tutorial)!;
  await using peer = await Mesh.open({ cluster });
  const program = startMeshProgram(`${join(peer)}
    ${handler}
    process.on("exit", () => console.log(String(mesh.size)));
    setInterval(() => mesh.set(String(mesh.size), true), 10);`);
  await eventually(() => peer.size >= 5);
  program.process.kill("SIGINT");
  const { code, stdout, stderr } = await program.finished;
  expect(code).toBe(0);
  await eventually(() => peer.size === Number(stdout));
  // On a busy machine, the confirmations may never catch up with the timer, which the program then says.
  expect(stderr).toMatch(/^$|ERR_HANDOFF_FAILED.* made during the shutdown/);
});

test("a program that exits right after close() still prints the loss", async () => {
  const { code, stderr } = await runMeshProgram(`
    const peer = await Mesh.open();
    const mesh = await Mesh.open({ peers: [peer.status().address] });
    await mesh.joined();
    await peer.close();
    mesh.set("color", "blue");
    await mesh.close();
    process.exit();`);
  expect({ code, stderr }).toEqual({ code: 0, stderr: expect.stringContaining("may be lost") });
});
