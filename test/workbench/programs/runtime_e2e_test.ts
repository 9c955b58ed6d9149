/** Tests in fresh Node.js processes how the runtime starts, and that it leaves nothing behind. */
import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, it } from "vitest";
import { byTier } from "../../support/runs.ts";
import { writeProgram } from "./programs.ts";

const FIXTURES = join(import.meta.dirname, "fixtures/runtime");
const HEARSAY = join(import.meta.dirname, "../../../bin/hearsay.mjs");
const SIMULATION_URL = new URL("../../../workbench/programs/mod.ts", import.meta.url);

function node(...args: string[]): Promise<{ stdout: string }> {
  return promisify(execFile)(process.execPath, args);
}

for (const [rows, tier] of byTier<[api: string, change: string, message: string]>(
  [
    [
      "behaves differently",
      `const { _storeHeader } = http.OutgoingMessage.prototype;
        http.OutgoingMessage.prototype._storeHeader = function (...args) {
          this.sendDate = true;
          _storeHeader.apply(this, args);
          this._header = this._header.replace(/Date: .*/, "Date: today");
        };`,
      "_storeHeader.* has changed",
    ],
  ],
  [["is missing", "delete net.Server.prototype._listen2;", "its built-ins cannot be patched"]],
))
  it.each(rows)(
    "refuses every simulation if a private API %s",
    tier,
    async (_, change, message) => {
      const program = writeProgram({
        "main.mjs": `import http from "node:http";
      import net from "node:net";
      ${change}
      const [{ simulate }, { now }] = [await import("${SIMULATION_URL.href}"), Date];
      for (let i = 0; i < 2; i++)
        await simulate({}, () => console.log("ran")).catch((error) => console.log(error.message));
      console.log(Date.now === now);`,
      });
      const refusal = `hearsay/simulation does not support Node.js ${process.version}: .*${message}.*\n`;
      expect((await node(program)).stdout).toMatch(new RegExp(`^(${refusal}){2}true\n$`));
    },
  );

it("ends `hearsay sim` with an error, and no failed seed, if it cannot start", async () => {
  const file = writeProgram({
    "main.mjs": `import net from "node:net";
      delete net.Server.prototype._listen2;
      export default () => {};`,
  });
  await expect(node(HEARSAY, "sim", file)).rejects.toMatchObject({
    code: 2,
    stdout: "",
    stderr: expect.stringContaining("does not support Node.js"),
  });
});

it("leaves other code alone during a run, and restores every property after it", async () => {
  const { stdout } = await node(join(FIXTURES, "bystander.ts"));
  expect(JSON.parse(stdout)).toEqual({
    during: { isPatched: true, http: "real", file: true, child: "child", hasRealClock: true },
    changed: [],
  });
});

it("passes and fails tests of node:test, without disturbing the tests after them", async () => {
  const running = node("--test-reporter=tap", join(FIXTURES, "node_runner.ts"));
  await expect(running).rejects.toMatchObject({ code: 1 });
  const { stdout } = await running.catch((error: { stdout: string }) => error);
  expect(stdout.match(/^(not )?ok .*/gm)).toEqual([
    "ok 1 - serves a request",
    "not ok 2 - breaks an assertion",
    "not ok 3 - leaves a rejection unhandled",
    "ok 4 - uses real timers afterward",
  ]);
  expect(stdout).toMatch(/seed \d+ failed .*AssertionError[^]*seed 1 failed .*forgotten/);
});
