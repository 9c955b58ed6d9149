/**
 * Entry point of `npm run simulate`.
 *
 * @module
 */
import { configure, reportError } from "../../cli/main.ts";
import { simulateCommand } from "./command.ts";

const command = simulateCommand();
configure(command);
try {
  await command.parseAsync();
} catch (error) {
  process.exitCode = reportError(error, "sim");
}
