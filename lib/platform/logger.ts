/**
 * Structured logging to stderr. Each entry is one line of JSON with a fixed event name and
 * additional fields. Writes are synchronous, so a crashing process does not lose its final lines.
 *
 * @module
 */
import { destination, type DestinationStream, type Logger, pino } from "pino";

export type { Logger };

export const LOG_LEVELS = ["silent", "error", "warn", "info", "debug", "trace"] as const;

export type LogLevel = (typeof LOG_LEVELS)[number];

/**
 * Creates a logger that includes `fields` in every line.
 *
 * @param out Destination stream. Defaults to stderr.
 */
export function makeLogger(
  level: LogLevel,
  fields: Record<string, unknown> = {},
  out: DestinationStream = stderr(),
): Logger {
  return pino(
    { level, base: fields, timestamp: () => `,"time":"${new Date().toISOString()}"` },
    out,
  );
}

function stderr(): DestinationStream {
  const stream = destination({ dest: 2, sync: true });
  // Ignore write errors: a closed stderr pipe must not crash the robot.
  stream.on("error", () => {});
  return stream;
}
