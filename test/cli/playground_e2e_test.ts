/** Tests `hearsay playground` with a script in place of the program that opens a browser. */
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";

import { eventually } from "../support/eventually.ts";
import { tempDirectory } from "../support/hearsay.ts";
import { REQUIRES_LINUX } from "../support/requirements.ts";
import { hearsayInProcess } from "./in_process.ts";

const PAGE = join(import.meta.dirname, "../../docs/playground.html");

test("prints the page's path, and opens it if there is a browser", REQUIRES_LINUX, async () => {
  const directory = tempDirectory();
  const env = { PATH: directory, SSH_CONNECTION: "" };
  const printed = { code: 0, stdout: expect.stringContaining(`\n  ${PAGE}\n`), stderr: "" };
  expect(await hearsayInProcess(["playground"], { env })).toEqual(printed);

  const log = join(directory, "opened");
  writeFileSync(join(directory, "xdg-open"), `#!/bin/sh\necho "$1" >> ${log}`, { mode: 0o755 });
  expect(await hearsayInProcess(["playground"], { env })).toEqual(printed);
  await eventually(() => existsSync(log) && readFileSync(log, "utf8") === `${PAGE}\n`);
});
