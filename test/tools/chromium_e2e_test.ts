/** Tests how the browser for the page tests is selected, with a real Chromium. */
import { existsSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { expect, test } from "vitest";

import { findOnPath } from "../../lib/platform/executable.ts";
import { launchFirstWorking } from "../../tools/chromium.ts";
import { tempDirectory } from "../support/hearsay.ts";
import { cacheDirectory } from "../../lib/platform/paths.ts";
import { requires, REQUIRES_LINUX } from "../support/requirements.ts";
import { LONG } from "../support/runs.ts";

async function select(path: string, cache: string) {
  const { browser, options } = await launchFirstWorking({ ...process.env, PATH: path }, cache);
  await browser.close();
  return options;
}

function writeScript(path: string, body: string): void {
  writeFileSync(path, `#!/bin/sh\n${body}\n`, { mode: 0o755 });
}

test(
  "prefers a Chromium on PATH to a download, and skips one that cannot render a page",
  REQUIRES_LINUX,
  async () => {
    const { executablePath, env = {} } = await select(process.env["PATH"]!, cacheDirectory());
    const variables = ["LD_LIBRARY_PATH", "FONTCONFIG_FILE"]
      .filter((name) => name in env)
      .map((name) => `${name}='${env[name]}'`);
    const bin = tempDirectory();
    const cache = tempDirectory();
    writeScript(join(bin, "chromium-headless-shell"), '[ "$1" = --version ] && echo Chromium 1');
    writeScript(join(bin, "chromium"), `${variables.join(" ")} exec '${executablePath}' "$@"`);

    const options = await select(`${bin}${delimiter}${process.env["PATH"]}`, cache);
    expect(options.executablePath).toBe(join(bin, "chromium"));
    expect(readdirSync(cache)).toEqual([]);
  },
);

// This test downloads the browser twice. It matters most where Debian's Chromium is installed.
test(
  "unpacks a complete browser, and replaces one that lacks its data files",
  { ...LONG, ...requires("apt-get", findOnPath("apt-get", process.env) !== undefined) },
  async () => {
    const bin = tempDirectory();
    const cache = tempDirectory();
    for (const name of ["chromium-headless-shell", "chromium", "chromium-browser"])
      writeScript(join(bin, name), "exit 1");
    const path = `${bin}${delimiter}${process.env["PATH"]}`;
    const data = join(cache, "chromium/usr/lib/chromium/icudtl.dat");
    await select(path, cache);
    rmSync(data);
    await select(path, cache);
    expect(existsSync(data)).toBe(true);
  },
);
