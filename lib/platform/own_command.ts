/**
 * Detects how the user invoked hearsay.
 *
 * @module
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { PACKAGE_ROOT, RUNS_FROM_SOURCE } from "./paths.ts";
import { shellCommand, type ShellWords } from "./shell_command.ts";

/** Names of the npm scripts that run the CLI in a clone. */
const SCRIPTS = new Set(["hearsay", "start", "glomers", "test:release"]);

/** Returns a hearsay command for the user to paste, such as `npx hearsay sim --seed 1`. */
export function ownCommand(...words: ShellWords[]): string {
  return shellCommand(ownProgram(), words);
}

/** Returns the words that start hearsay in the way that the user did, such as `npx hearsay`. */
export function ownProgram(env: NodeJS.ProcessEnv = process.env): string[] {
  if (!RUNS_FROM_SOURCE) {
    const [manager] = /^(npm|pnpm|yarn)\b/.exec(env["npm_config_user_agent"] ?? "") ?? [];
    if (manager === undefined) return ["hearsay"];
    return manager === "npm" ? ["npx", ...npxSource(env)] : [manager, "hearsay"];
  }
  const script = env["npm_lifecycle_event"] ?? "";
  if (script === "npx") return ["npx", "hearsay"];
  return SCRIPTS.has(script) ? ["npm", "run", "hearsay", "--"] : ["hearsay"];
}

/** Returns the git URL from which npx has installed this package. `npx hearsay` would ask the registry. */
function npxSource(env: NodeJS.ProcessEnv): string[] {
  const project = join(PACKAGE_ROOT, "../..");
  if (!/[\\/]_npx[\\/]\w+$/.test(project)) return ["hearsay"];
  const { dependencies } = JSON.parse(readFileSync(join(project, "package.json"), "utf8")) as {
    dependencies?: { hearsay?: string };
  };
  const url = dependencies?.hearsay ?? "";
  if (!/^(git|bitbucket:)[\w+:/@.#%-]+$/.test(url)) return ["hearsay"];
  // npm 12 needs this option for a git URL, and passes it on if the user has given it.
  return env["npm_config_allow_git"] ? ["--allow-git=root", url] : [url];
}
