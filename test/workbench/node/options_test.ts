/** Tests option parsing, error messages and help for node programs. */
import { describe, expect, it } from "vitest";
import {
  durationOption,
  oneOf,
  parseOptions,
  integerOption,
} from "../../../workbench/node/options.ts";
import { HelpRequested, OptionsError } from "../../../workbench/node/options_error.ts";

const OPTIONS = { epoch: durationOption(400, 0, 1000), ack: oneOf(["local", "all"]) };

describe("parseOptions", () => {
  it("returns defaults when no arguments are given", () => {
    expect(parseOptions([], OPTIONS)).toEqual({ epoch: 400, ack: "local" });
  });

  it("accepts both '--name value' and '--name=value'", () => {
    const read = parseOptions(["--epoch", "0", "--ack=all"], OPTIONS);
    expect(read).toEqual({ epoch: 0, ack: "all" });
  });

  it("ignores a leading -- separator", () => {
    expect(parseOptions(["--", "--epoch=7ms"], OPTIONS).epoch).toBe(7);
  });

  it.each([
    ["--epoch=1001ms", "--epoch must be a duration from 0 to 1s, got 1001ms"],
    ["--epoch=1.5ms", "a duration"],
    ["--epoch=", "a duration"],
    ["--epoch=100", "--epoch needs a unit, such as 100ms or 100s"],
    ["--ack=later", "local or all, got later"],
    ["--epoc", "unknown argument --epoc: expected --epoch or --ack"],
    ["--toString", "--toString"],
    ["-x", "unknown argument -x"],
    ["--ack", "local or all, got no value"],
    ["word", "unknown argument word"],
    ["two\nlines", String.raw`unknown argument "two\nlines"`],
  ])("rejects %s with a one-line error", (arg, message) => {
    const read = (): unknown => parseOptions([arg], OPTIONS);
    expect(read).toThrow(message);
    expect(read).toThrow(OptionsError);
    expect(read).not.toThrow(/\n/);
  });

  it("rejects a negative number", () => {
    expect(() => parseOptions(["--epoch", "-1"], OPTIONS)).toThrow("from 0 to 1s, got -1");
  });

  it("rejects any argument when no options are defined", () => {
    const message = "unknown argument --ack: the program has no options";
    expect(() => parseOptions(["--ack", "all"], {})).toThrow(message);
  });

  it.each([["--help"], ["-h"], ["--ack", "all", "--help"]])(
    "throws HelpRequested with the help text for %s %s %s",
    (...args) => {
      const table = {
        epoch: durationOption(400, 0, 1000, "epoch interval"),
        ack: oneOf(["local", "all"]),
        own: integerOption(-1, 0, 9),
      };
      const text = `
  --epoch <duration>  epoch interval: a duration from 0 to 1s (default: 400ms)
  --ack <name>        local or all (default: local)
  --own <n>           an integer from 0 to 9
  -h, --help          show this help`;
      expect(() => parseOptions(args, table)).toThrow(new HelpRequested(text.slice(1)));
    },
  );
});
