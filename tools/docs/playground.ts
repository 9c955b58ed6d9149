/**
 * Builds the playground, which is not committed. `npm run playground` also opens it in a browser.
 *
 * @module
 */
import { spawn } from "node:child_process";
import { writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { Command } from "commander";
import { playgroundPage } from "../../lab/playground/page.ts";
import { bundleScript } from "../../ui/web/page_script.ts";
import { ROOT } from "../entries.ts";

/** The playground's path from the root of a clone and of the package. */
export const PLAYGROUND = "docs/playground.html";

/** Browser replacements for Node modules. The simulator only needs the checksum from node:zlib. */
const NODE_SHIMS = {
  "node:zlib": join(ROOT, "lab/playground/browser_zlib.ts"),
};

/** Returns the playground as one self-contained HTML page. */
export async function buildPlayground(): Promise<string> {
  return playgroundPage(await bundle("main.ts"), await bundle("simulator.ts"));
}

if (import.meta.main) {
  new Command("npm run playground --")
    .description(`Build ${PLAYGROUND} and open it in a browser.`)
    .parse();
  const file = join(ROOT, PLAYGROUND);
  writeFileSync(file, await buildPlayground());
  console.log(`Built the playground. If no browser opens, open this file in one:\n  ${file}`);
  openInBrowser(file);
}

function bundle(entry: string): Promise<string> {
  return bundleScript(join(ROOT, "lab/playground", entry), NODE_SHIMS);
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
