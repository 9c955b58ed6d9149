/** Tests that failures show the user's stack frames and hide hearsay's, whatever their paths. */
import { describe, expect, test } from "vitest";

import { simulate } from "../../workbench/programs/mod.ts";
import { hearsayInProcess } from "../cli/in_process.ts";
import { tempDirectory } from "../support/hearsay.ts";
import { writeProgram } from "./programs/programs.ts";

/** Returns the names of the files in the stack frames of a report. */
function filesIn(report: string): string[] {
  return [...new Set(report.match(/\w+\.[jt]s(?=:\d+:\d+)/g))];
}

function failureOf(files: Readonly<Record<string, string>>): Promise<string> {
  const program = writeProgram(files);
  return simulate({ out: false }, async (sim) => {
    void sim.host("app", program);
    await sim.sleep(100);
  }).then(() => "passed", String);
}

describe.each(["src", "workbench/node", "workbench/cluster", "lib/simulation", "lib/storage"])(
  "code in the user's own %s/",
  (directory) => {
    test("is all that the stack of a simulated program shows", async () => {
      const report = await failureOf({
        [`${directory}/app.js`]: "setTimeout(() => null.total, 1);",
      });
      expect(filesIn(report)).toEqual(["app.js"]);
    });

    test("is blamed for a call that is not simulated", async () => {
      const report = await failureOf({
        "app.js": `require("shell/${directory}/run.js");`,
        [`node_modules/shell/${directory}/run.js`]:
          'require("node:child_process").execSync("true");',
      });
      expect(report).toMatch(/package\s+shell/);
    });

    test("is all that the stack of a crashed node shows", async () => {
      const module = writeProgram({
        [`${directory}/echo.js`]: "export default () => null.total;",
        "package.json": '{ "type": "module" }',
      });
      const { stdout, stderr } = await hearsayInProcess([
        "test",
        "-w",
        "echo",
        "--module",
        module,
        "--store",
        tempDirectory(),
      ]);
      expect(filesIn(stdout + stderr)).toEqual(["echo.js"]);
    });
  },
);
