/**
 * Launches a headless browser for tests and screenshots. Prefers a Chromium on PATH. On Debian and
 * Ubuntu, falls back to unpacking the distribution's Chromium into `.cache`. Other systems need
 * Chromium or Chrome installed.
 *
 * @module
 */
import { join } from "node:path";
import {
  type Browser,
  type BrowserContextOptions,
  chromium,
  type LaunchOptions,
  type Page,
} from "playwright-core";

import { libraryDirectories } from "../redis/server/binary.ts";
import { installInCache } from "../redis/server/cache.ts";
import { debianInstaller } from "../redis/server/debian_packages.ts";
import { findOnPath, isExecutable } from "../lib/platform/executable.ts";
import { writeAtomically } from "../lib/storage/write_atomically.ts";

const CACHE_DIR = join(import.meta.dirname, "../.cache");
const PROGRAM = "usr/lib/chromium/chromium-headless-shell";

/** Executable names in order of preference. The headless shell starts fastest. */
const NAMES_ON_PATH = ["chromium-headless-shell", "chromium", "chromium-browser"];

/**
 * apt downloads a dependency only if it is not installed. chromium-common is named explicitly,
 * because the browser looks for that package's data files next to its own executable.
 */
const PACKAGES = ["chromium-headless-shell", "chromium-common", "fonts-open-sans"];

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

/** A browser that has rendered a page, and the options that launched it. */
export interface LaunchedBrowser {
  readonly browser: Browser;
  readonly options: LaunchOptions;
}

/** Launches a browser, with any further command-line arguments. The caller must close it. */
export async function startChromium(args: readonly string[] = []): Promise<Browser> {
  const { browser, options } = await launchFirstWorking(process.env, CACHE_DIR);
  if (args.length === 0) return browser;
  await browser.close();
  return chromium.launch({ ...options, args: [...(options.args ?? []), ...args] });
}

/**
 * Launches the first browser that can render a page: one on `env.PATH`, the one in `cacheDir`, or
 * a new download. A browser that fails is reported on stderr.
 *
 * @throws Error if no browser works.
 */
export async function launchFirstWorking(
  env: NodeJS.ProcessEnv,
  cacheDir: string,
): Promise<LaunchedBrowser> {
  for (const name of NAMES_ON_PATH) {
    const executablePath = findOnPath(name, env);
    const launched =
      executablePath && (await launch({ executablePath }).catch(warn(executablePath)));
    if (launched) return launched;
  }
  const root = join(cacheDir, "chromium");
  const cached = await tryUnpacked(root);
  if (cached !== undefined) return cached;
  if (findOnPath("apt-get", env) === undefined) return launch({ channel: "chrome" });
  await installInCache(root, debianInstaller([PACKAGES], env), async (directory) => {
    const { browser } = await launchUnpacked(directory);
    await browser.close();
  });
  return launchUnpacked(root);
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

/** Launches a browser and renders a page, because a broken one can still print its version. */
async function launch(given: LaunchOptions): Promise<LaunchedBrowser> {
  const options = { ...given, args: ["--font-render-hinting=none"] };
  const browser = await chromium.launch(options);
  try {
    const page = await browser.newPage();
    await page.setContent("<span>hearsay</span>");
    const box = await page.locator("span").boundingBox();
    if (!box?.width) throw new Error("the browser renders no text");
    await page.close();
    return { browser, options };
  } catch (error) {
    await browser.close();
    throw error;
  }
}

async function tryUnpacked(root: string): Promise<LaunchedBrowser | undefined> {
  const program = join(root, PROGRAM);
  return isExecutable(program) ? launchUnpacked(root).catch(warn(program)) : undefined;
}

async function launchUnpacked(root: string): Promise<LaunchedBrowser> {
  const fonts = join(root, "fonts.conf");
  await writeAtomically(fonts, Buffer.from(fontConfig(root)), `${process.pid}`);
  return launch({
    executablePath: join(root, PROGRAM),
    env: { ...libraryEnvironment(root), FONTCONFIG_FILE: fonts },
  });
}

function warn(program: string): (error: Error) => undefined {
  return (error) => {
    console.error(`cannot render a page with ${program}: ${error.message.split("\n")[0]}`);
    return undefined;
  };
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
