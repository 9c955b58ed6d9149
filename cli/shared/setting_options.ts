/**
 * Turns the rows of the table of settings into command-line options. The options have no default
 * values, so the parsed flags contain only what the user has given.
 *
 * @module
 */
import { type Command, InvalidArgumentError, type Option } from "commander";
import {
  durationOrRange,
  formatSetting,
  listSettings,
  type NamedSetting,
  type RunMode,
  type SettingValues,
} from "../../robots/settings.ts";
import { parseSeed } from "./seed_flags.ts";
import { bandwidth, duration, integerInRange, rate, RenamedOption } from "./values.ts";

const PLACEHOLDERS: Readonly<Record<NamedSetting["type"], string>> = {
  integer: " <n>",
  duration: " <duration>",
  fraction: " <fraction>",
  choice: " <name>",
  "name|file": " <name|file>",
  text: " <text>",
  file: " <file>",
  latency: " <duration|range|file>",
  bandwidth: " <bandwidth>",
  switch: "",
};

/** Adds the settings of a mode in their groups, to which the command may add options of its own. */
export function addSettingOptions<T extends Command>(command: T, mode: RunMode): T {
  for (const setting of listSettings(mode))
    command.optionsGroup(`${setting.group}:`).addOption(settingOption(setting));
  return command;
}

/** Returns the options for message faults, such as `--loss`. */
export function faultOptions(): Option[] {
  return listSettings()
    .filter(({ partOf }) => partOf === "message faults")
    .map(settingOption);
}

export function settingOption(setting: NamedSetting): Option {
  const { name, flag, type, description, conflicts = [], default: value = false } = setting;
  const placeholder = setting.acceptsRange ? " <duration|range>" : PLACEHOLDERS[type];
  const option = new RenamedOption(flag + placeholder, name, description)
    .default(
      undefined,
      setting.defaultText ?? (value === false ? undefined : formatSetting(name, value)),
    )
    .conflicts([...conflicts]);
  // `checkSettings` would refuse the same values, but only commander knows whether to name a flag or
  // a variable in the error.
  if (type === "integer") option.argParser(integerInRange(...setting.range));
  if (type === "duration") {
    const parse = duration(...setting.range);
    option.argParser<unknown>(setting.acceptsRange ? (text) => parseRange(text, parse) : parse);
  }
  if (type === "fraction") option.argParser(rate);
  if (type === "bandwidth") option.argParser(bandwidth);
  if (type === "choice") option.choices(setting.names);
  if (name === "seed") option.argParser(parseSeed);
  if (name === "faults")
    option.argParser<SettingValues["faults"]>((text, earlier) =>
      earlier ? [earlier, text].flat() : text,
    );
  return option;
}

/** Parses a duration such as `5s`, or a range such as `5s..6s`. */
function parseRange(text: string, parseBound: (text: string) => number): number | string {
  const bounds = text.split("..");
  // In `1s...5s`, the third dot would pass for the decimal point of half a second.
  if (bounds.length > 2 || bounds.includes("") || text.includes("..."))
    throw new InvalidArgumentError("Expected a duration such as 5s, or a range such as 5s..6s.");
  const [minMs, maxMs = minMs] = bounds.map((bound) => parseBound(bound)) as [number, number?];
  if (minMs > maxMs) throw new InvalidArgumentError("A range starts with the earlier time.");
  return durationOrRange(minMs, maxMs);
}
