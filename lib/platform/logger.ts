/**
 * Structured logging to stderr. Each entry is one line of JSON with a fixed event name and
 * additional fields. Writes are synchronous, so a crashing process does not lose its final lines.
 *
 * @module
 */
import { destination, type DestinationStream, type LevelWithSilent, type Logger, pino } from "pino";

export type { Logger };

export type LogLevel = Exclude<LevelWithSilent, "fatal">;

/**
 * Creates a logger that includes `fields` in every line.
 *
 * @param out Destination stream. Defaults to stderr.
 */
export function makeLogger(
  level: LogLevel,
  fields: Record<string, unknown> = {},
  out: DestinationStream = logDestination(2),
): Logger {
  return pino(
    {
      level,
      base: fields,
      timestamp: () => `,"time":"${new Date().toISOString()}"`,
      hooks: { streamWrite: escapeControls },
    },
    out,
  );
}

/** Returns a destination that writes to a file descriptor. */
export function logDestination(fd: number): DestinationStream {
  const stream = destination({ dest: fd, sync: true });
  // Ignore write errors: a closed pipe must not crash the robot.
  stream.on("error", () => {});
  return stream;
}

/** Escapes the control characters that JSON allows, because some terminals interpret them. */
function escapeControls(json: string): string {
  return json.replaceAll(
    /[\u007f-\u009f]/g,
    (control) => `\\u00${control.charCodeAt(0).toString(16)}`,
  );
}
