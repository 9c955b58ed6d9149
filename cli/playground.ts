/**
 * `hearsay playground`: opens the playground in a browser. The package contains the page, and a
 * clone builds it each time, so that it always matches the sources.
 *
 * @module
 */
import { spawn } from "node:child_process";
import { basename, dirname, join } from "node:path";
import { Command } from "commander";
import { PACKAGE_ROOT, RUNS_FROM_SOURCE } from "../lib/platform/paths.ts";
import { UserError } from "../lib/platform/user_error.ts";
import { PAGE_OUTPUT, writeOutput } from "../lib/storage/write_output.ts";

/** The playground's path from the root of a clone and of the package. */
export const PLAYGROUND = "docs/playground.html";

export function playgroundCommand(): Command {
  return new Command("playground")
    .description(
      "Open the playground in a browser, and print its path. It has a lesson on gossip, the built-in protocols and an editor for your own. The page is one file that needs no server or network.",
    )
    .addHelpText("after", "\nExamples:\n  hearsay playground")
    .action(async () => {
      const file = join(PACKAGE_ROOT, PLAYGROUND);
      if (RUNS_FROM_SOURCE) await build(file);
      // Without X11 forwarding, a browser would open on a screen that the user cannot see.
      const isRemote = Boolean(process.env["SSH_CONNECTION"]) && !process.env["DISPLAY"];
      const advice = isRemote
        ? "Copy this file to a machine that has a browser, and open it there:"
        : "Opening the playground. If no browser appears, open this file in one:";
      process.stdout.write(`${advice}\n  ${file}\n`);
      if (!isRemote) openInBrowser(file);
    });
}

/** @throws UserError if the bundler is missing, as in the Docker image, or `file` is not writable. */
async function build(file: string): Promise<void> {
  const { buildPlayground } = await import("../lab/playground/build.ts");
  const page = await buildPlayground().catch((error: NodeJS.ErrnoException) => {
    if (error.code !== "ERR_MODULE_NOT_FOUND") throw error;
    throw new UserError(
      "cannot build the playground: the bundler is not installed; use the npm package, or a clone after npm run setup",
    );
  });
  writeOutput(file, page, PAGE_OUTPUT, "the playground");
}

/** Opens a file without waiting for the result, because xdg-open may run until the browser exits. */
function openInBrowser(file: string): void {
  const options = { cwd: dirname(file), detached: true, stdio: "ignore" } as const;
  // cmd.exe gets only the file's name, because it would interpret `&` or `%` in a full path.
  const opener =
    process.platform === "win32"
      ? spawn("cmd.exe", ["/d", "/c", "start", basename(file)], options)
      : spawn(process.platform === "darwin" ? "open" : "xdg-open", [file], options);
  // A machine without a desktop has no such program. The user then has the printed path.
  opener.on("error", () => {}).unref();
}
