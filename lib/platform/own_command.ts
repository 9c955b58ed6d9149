/**
 * Detects how the user invoked hearsay.
 *
 * @module
 */

/** Names of the npm scripts that run the CLI. */
const SCRIPTS = new Set(["hearsay", "start", "glomers"]);

/**
 * Returns the command that runs hearsay, such as `npx hearsay`, so that users can copy and paste
 * suggested commands.
 */
export function ownCommand(env: NodeJS.ProcessEnv = process.env): string {
  const script = env["npm_lifecycle_event"] ?? "";
  if (script === "npx") return "npx hearsay";
  return SCRIPTS.has(script) ? "npm run hearsay --" : "hearsay";
}
