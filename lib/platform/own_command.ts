/**
 * Detects how the user invoked hearsay.
 *
 * @module
 */
import { RUNS_FROM_SOURCE } from "./paths.ts";

/** Names of the npm scripts that run the CLI in a clone. */
const SCRIPTS = new Set(["hearsay", "start", "glomers", "test:release"]);

/**
 * Returns the command that runs hearsay, such as `npx hearsay`, so that users can copy and paste
 * suggested commands.
 */
export function ownCommand(env: NodeJS.ProcessEnv = process.env): string {
  if (!RUNS_FROM_SOURCE) {
    const [manager] = /^(npm|pnpm|yarn)\b/.exec(env["npm_config_user_agent"] ?? "") ?? [];
    if (manager === undefined) return "hearsay";
    return `${manager === "npm" ? "npx" : manager} hearsay`;
  }
  const script = env["npm_lifecycle_event"] ?? "";
  if (script === "npx") return "npx hearsay";
  return SCRIPTS.has(script) ? "npm run hearsay --" : "hearsay";
}
