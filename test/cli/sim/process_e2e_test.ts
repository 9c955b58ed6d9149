/** Tests `hearsay sim` as a child process, on a terminal and with piped output. */
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { describe, expect, onTestFinished, test } from "vitest";

import { eventually } from "../../support/eventually.ts";
import { tempDirectory } from "../../support/hearsay.ts";
import { startInTerminal, type PseudoTerminal } from "../../support/pseudo_terminal.ts";
import { hearsayInProcess } from "../in_process.ts";
import { requiresTerminal } from "../../support/requirements.ts";

const SHIM = join(import.meta.dirname, "../../../bin/hearsay.mjs");

/** Starts `hearsay sim ARGS` on a terminal. */
function simOnTerminal(...args: string[]): { terminal: PseudoTerminal; text: () => string } {
  const command = [process.execPath, SHIM, "sim", ...args];
  const terminal = startInTerminal(command, { columns: 120, rows: 40, cwd: tempDirectory() });
  onTestFinished(() => terminal.kill());
  return { terminal, text: () => terminal.chunks.map(({ text }) => text).join("") };
}

describe("hearsay sim on a terminal", requiresTerminal(), () => {
  test("Ctrl-C prints partial results and a command to resume", async () => {
    const { terminal, text } = simOnTerminal("--seeds", "5..9000000", "--swarm", "--words", "8");
    await eventually(() => /\d+ of 8,999,996 seeds · [\d,.]+ seeds\/s · .* left/.test(text()));
    terminal.type("\u0003");
    expect(await terminal.ended).toBe(130);
    const [, done] = /simulated +([\d,]+) of 8,999,996 seeds \(5\.\.9000000\)/.exec(text())!;
    const next = Number(done!.replaceAll(",", "")) + 5;
    expect(text()).toContain(
      `hearsay: interrupted before seed ${next}; resume with: hearsay sim --words 8 --swarm --seeds ${next}..9000000`,
    );
    // The cursor must be visible again.
    expect(text().lastIndexOf("\u001b[?25h")).toBeGreaterThan(text().lastIndexOf("\u001b[?25l"));
  });

  test("clears the progress bar before printing the report", async () => {
    const { terminal, text } = simOnTerminal(
      "--seeds",
      "1..300",
      "--swarm",
      "--words",
      "8",
      "--robots",
      "4",
    );
    expect(await terminal.ended).toBe(0);
    expect(text()).toMatch(/of 300 seeds/);
    const [before, after] = text().split("simulated   300 of 300 seeds");
    expect(before!.lastIndexOf("\u001b[J")).toBeGreaterThan(before!.lastIndexOf("of 300 seeds"));
    expect(after).not.toContain("of 300 seeds");
  });
});

describe("hearsay sim with piped output", () => {
  test("exits cleanly when the reader closes the pipe", () => {
    const command = `"${process.execPath}" "${SHIM}" sim --robots 20 --trace | head -n 2`;
    const { stdout, stderr, status } = spawnSync("sh", ["-c", command], { encoding: "utf8" });
    expect({ stderr, status }).toEqual({ stderr: "", status: 0 });
    expect(stdout.split("\n")).toHaveLength(3);
  });

  test("exits with code 2 on a usage error", async () => {
    for (const args of [
      ["--seeds", "3..1"],
      ["--seed", "1", "--seeds", "1..2"],
      ["--swarm", "--faults", "x"],
    ]) {
      const { code, stdout, stderr } = await hearsayInProcess(["sim", ...args]);
      expect({ code, stdout }).toEqual({ code: 2, stdout: "" });
      expect(stderr).toMatch(/^hearsay: [^\n]+\n$/);
    }
  });
});
