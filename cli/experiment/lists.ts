/**
 * Parses the options of `hearsay experiment` that list the values of a setting.
 *
 * @module
 */
import { existsSync } from "node:fs";
import type { Command } from "commander";
import { product, type SettingLists } from "../../lab/experiment/plan.ts";
import { PARAMETER_START, withoutParameters } from "../../lib/gossip/parameters.ts";
import { usageError } from "../../lib/platform/user_error.ts";
import { listSettings, type NamedSetting } from "../../robots/settings.ts";
import { settingOption } from "../shared/setting_options.ts";

/** The lists in the order of the command line. They are filled while it is being parsed. */
export interface ParsedLists {
  readonly lists: SettingLists;
  /** The options as they were typed, by flag, but without a secret. A switch is `true`. */
  readonly texts: Readonly<Record<string, string | readonly string[] | true>>;
}

/** Adds an option for each setting, which takes a list. Repeating it extends the list, but fault plans add up. */
export function addListOptions(command: Command): ParsedLists {
  const lists: Record<string, unknown[]> = {};
  const texts: Record<string, string | string[] | true> = {};
  for (const setting of listSettings()) {
    const { name, flag, group, acceptsNone } = setting;
    const option = settingOption(setting);
    command.optionsGroup(`${group}:`).addOption(option);
    if (name === "seed") continue;
    const parse = option.parseArg ?? String;
    const parseList = (text: string): unknown[] =>
      splitList(setting, text).map((each) =>
        acceptsNone && each === "none" ? undefined : parse<unknown>(each, undefined),
      );
    const typed: string[] = [];
    // Commander only reports an invalid value. The listener then collects the list.
    if (option.parseArg) option.argParser((text) => parseList(text)[0]);
    command.on(`option:${option.name()}`, (text: string) => {
      if (setting.type === "switch") {
        texts[flag] = true;
        lists[name] = [true];
      } else if (name === "secret") {
        texts[flag] = "YOUR_SECRET";
        lists[name] = [text];
      } else {
        typed.push(text);
        const isSum = name === "faults" && typed.length > 1;
        texts[flag] = isSum ? typed : typed.join();
        lists[name] = isSum ? product(typed.map(parseList)).map(sumOf) : parseList(typed.join());
        command.setOptionValueWithSource(name, [...typed], "cli");
      }
    });
  }
  return { lists, texts };
}

/** Splits an option's text at the commas that separate its values. */
export function splitList(setting: NamedSetting, text: string): string[] {
  const path = withoutParameters(text);
  if (path.includes(",") && existsSync(path)) return [text];
  const values: string[] = [];
  for (const piece of text.split(",")) {
    const last = values.at(-1);
    if (last !== undefined && continuesValue(setting, last, piece.trim()))
      values[values.length - 1] += `,${piece}`;
    else values.push(piece.trim());
  }
  if (values.slice(1).some((value) => /^0\d\d/.test(value) && !existsSync(value)))
    throw usageError(
      `cannot use ${setting.flag} ${text}: commas separate values, so write 1000 instead of 1,000`,
    );
  return setting.type === "name|file" ? values.flatMap(expandParameters) : values;
}

/** Returns the value of `faults` that has each of the plans other than `none`. */
function sumOf(plans: readonly unknown[]): unknown {
  const given = plans.filter(Boolean);
  return given.length > 1 ? given : given[0];
}

/** Checks whether a comma is inside an inline fault plan, a quoted label, or a parameter's list: `rumor:k=1,2`. */
function continuesValue(setting: NamedSetting, value: string, next: string): boolean {
  if (value.startsWith("{")) return value.split("{").length > value.split("}").length;
  if (setting.name === "sources") return /(^|\+)"[^"]*$/.test(value);
  if (setting.type !== "name|file" || withoutParameters(value) === value) return false;
  const nextName = withoutParameters(next);
  const isFile =
    /\.[a-z]{2,}$|[/\\]/i.test(nextName) ||
    (Number.isNaN(Number(nextName)) && existsSync(nextName));
  return !isFile && !setting.names.includes(nextName);
}

/** Expands `rumor:k=1,2` to `rumor:k=1` and `rumor:k=2`. */
function expandParameters(text: string): string[] {
  const [name = "", ...parameters] = text.split(PARAMETER_START);
  const lists = parameters.map((parameter) => {
    const key = parameter.slice(0, parameter.indexOf("=") + 1);
    return parameter
      .slice(key.length)
      .split(/,(?![\w-]+=)/)
      .map((value) => key + value.trim());
  });
  return product(lists).map((chosen) => [name, ...chosen].join(":"));
}
