/**
 * Renders the test report for a terminal.
 *
 * @module
 */
import { styleText } from "node:util";
import type { TestOutcome } from "../record/record.ts";
import { reportLines } from "./failure_lines.ts";
import type { ReportOptions, Tone } from "./failure_lines.ts";

export interface ReportTextOptions extends ReportOptions {
  /** Whether to use ANSI colors. @default false */
  readonly color?: boolean;
}

/** Returns the report as a newline-terminated string. */
export function failureReport(outcome: TestOutcome, options: ReportTextOptions = {}): string {
  const lines = reportLines(outcome, options).map(({ text, tone }) => {
    const style = STYLES[tone];
    if (options.color !== true || style === undefined) return text;
    return styleText(style, text, { validateStream: false });
  });
  return `${lines.join("\n")}\n`;
}

const STYLES: Readonly<Record<Tone, "green" | "red" | "yellow" | "dim" | undefined>> = {
  good: "green",
  bad: "red",
  unsure: "yellow",
  detail: "dim",
  plain: undefined,
};
