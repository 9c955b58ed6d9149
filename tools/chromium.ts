/**
 * Launches a headless browser for tests, screenshots and benchmarks. On Debian and Ubuntu, unpacks
 * the distribution's Chromium into `.cache`. Other systems need Chrome installed.
 *
 * @module
 */
import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { type Browser, type BrowserContextOptions, chromium, type Page } from "playwright-core";

import { libraryDirectories } from "../coordinator/redis_server/binary.ts";
import { unpackProgram } from "../coordinator/redis_server/debian_packages.ts";
import { findOnPath, isExecutable } from "../lib/platform/executable.ts";
import { writeAtomically } from "../lib/storage/write_atomically.ts";

const CACHE_DIR = join(import.meta.dirname, "../.cache");
const PROGRAM = "usr/lib/chromium/chromium-headless-shell";

/** Returns a fontconfig file with a single font, so that screenshots match across machines. */
function fontConfig(root: string): string {
  const directories = `<dir>${root}/usr/share/fonts</dir><cachedir>${root}/font-cache</cachedir>`;
  return `<?xml version="1.0"?><!DOCTYPE fontconfig SYSTEM "fonts.dtd"><fontconfig>${directories}</fontconfig>`;
}

/** A browser page, together with the console errors and uncaught exceptions collected from it. */
export interface WatchedPage {
  readonly page: Page;
  readonly errors: readonly string[];
}

/** Launches a browser. The caller must close it. */
export async function startChromium(): Promise<Browser> {
  if (findOnPath("apt-get", process.env) === undefined) {
    return chromium.launch({ channel: "chrome" });
  }
  const root = join(CACHE_DIR, "chromium");
  if (!isExecutable(join(root, PROGRAM))) await unpackChromium();
  const fonts = join(root, "fonts.conf");
  await writeAtomically(fonts, Buffer.from(fontConfig(root)), `${process.pid}`);
  return chromium.launch({
    executablePath: join(root, PROGRAM),
    args: ["--font-render-hinting=none"],
    env: { ...libraryEnvironment(root), FONTCONFIG_FILE: fonts },
  });
}

/** Opens a new page and collects its errors. */
export async function openWatched(
  browser: Browser,
  options?: BrowserContextOptions,
): Promise<WatchedPage> {
  const page = await browser.newPage(options);
  const errors: string[] = [];
  page.on("pageerror", (error) => errors.push(error.message));
  page.on("console", (message) => {
    if (message.type() === "error") errors.push(message.text());
  });
  return { page, errors };
}

async function unpackChromium(): Promise<void> {
  await unpackProgram({
    cacheDir: CACHE_DIR,
    directoryName: "chromium",
    packages: [["chromium-headless-shell", "fonts-open-sans"]],
    runs: async (root) => {
      const options = { env: libraryEnvironment(root), timeout: 10_000 };
      return promisify(execFile)(join(root, PROGRAM), ["--version"], options).then(
        () => true,
        () => false,
      );
    },
  });
}

function libraryEnvironment(root: string): NodeJS.ProcessEnv {
  // Add libpulse's helper library to the search path. By default, it is loaded from an absolute
  // path that exists only after a system-wide installation.
  const directories = libraryDirectories(root).flatMap((directory) => [
    directory,
    join(directory, "pulseaudio"),
  ]);
  return { ...process.env, LD_LIBRARY_PATH: directories.join(":") };
}
