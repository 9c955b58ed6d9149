/**
 * A real browser for tests, pictures and benches: on Debian and Ubuntu the distribution's Chromium, unpacked into
 * `.cache` without installing it. Elsewhere Chrome must be installed.
 *
 * @module
 */
import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";

import { libraryDirectories } from "../coordinator/run/redis_server/binary.ts";
import { unpackProgram } from "../coordinator/run/redis_server/debian_packages.ts";
import { findOnPath, isExecutable } from "../robots/platform/executable.ts";
import { writeAtomically } from "../robots/storage/write_atomically.ts";

/** What we use of playwright. Its own types need those of the DOM, which the project does without. */
export interface Page {
  goto(url: string): Promise<unknown>;
  /** @param expression JavaScript; what it gives must be JSON. */
  evaluate(expression: string): Promise<unknown>;
  click(selector: string): Promise<void>;
  fill(selector: string, value: string): Promise<void>;
  textContent(selector: string): Promise<string | null>;
  setViewportSize(size: { width: number; height: number }): Promise<void>;
  emulateMedia(media: { colorScheme: "light" | "dark" }): Promise<void>;
  screenshot(options: { path: string; fullPage?: boolean }): Promise<unknown>;
  on(event: "console", listener: (message: ConsoleMessage) => void): void;
  on(event: "pageerror", listener: (error: Error) => void): void;
  close(): Promise<void>;
  readonly keyboard: { press(key: string): Promise<void> };
  readonly mouse: { click(x: number, y: number): Promise<void> };
}

interface ConsoleMessage {
  type(): string;
  text(): string;
}

export interface PageOptions {
  readonly viewport?: { readonly width: number; readonly height: number };
  readonly colorScheme?: "light" | "dark";
  readonly deviceScaleFactor?: number;
  readonly hasTouch?: boolean;
}

export interface Chromium {
  newPage(options?: PageOptions): Promise<Page>;
  close(): Promise<void>;
}

interface Playwright {
  readonly chromium: { launch(options: object): Promise<Chromium> };
}

// A computed name: who has not installed it can still check types.
const PLAYWRIGHT = "playwright-core" as string;
const CACHE_DIR = join(import.meta.dirname, "../.cache");
const PROGRAM = "usr/lib/chromium/chromium-headless-shell";

/** One font and no others: pictures are the same on all machines. */
function fontsIn(root: string): string {
  const places = `<dir>${root}/usr/share/fonts</dir><cachedir>${root}/font-cache</cachedir>`;
  return `<?xml version="1.0"?><!DOCTYPE fontconfig SYSTEM "fonts.dtd"><fontconfig>${places}</fontconfig>`;
}

/** A page and everything that its console said of errors. */
export interface WatchedPage {
  readonly page: Page;
  readonly errors: readonly string[];
}

/** Starts a browser; whoever does closes it. */
export async function startChromium(): Promise<Chromium> {
  const { chromium } = (await import(PLAYWRIGHT)) as Playwright;
  if (findOnPath("apt-get", process.env) === undefined) {
    return chromium.launch({ channel: "chrome" });
  }
  const root = join(CACHE_DIR, "chromium");
  if (!isExecutable(join(root, PROGRAM))) await unpackChromium();
  const fonts = join(root, "fonts.conf");
  await writeAtomically(fonts, Buffer.from(fontsIn(root)), `${process.pid}`);
  return chromium.launch({
    executablePath: join(root, PROGRAM),
    args: ["--font-render-hinting=none"],
    env: { ...environmentBelow(root), FONTCONFIG_FILE: fonts },
  });
}

export async function openWatched(browser: Chromium, options?: PageOptions): Promise<WatchedPage> {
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
      const options = { env: environmentBelow(root), timeout: 10_000 };
      return promisify(execFile)(join(root, PROGRAM), ["--version"], options).then(
        () => true,
        () => false,
      );
    },
  });
}

function environmentBelow(root: string): NodeJS.ProcessEnv {
  // One library looks for its own part where it would be if it were installed.
  const directories = libraryDirectories(root).flatMap((directory) => [
    directory,
    join(directory, "pulseaudio"),
  ]);
  return { ...process.env, LD_LIBRARY_PATH: directories.join(":") };
}
