/** Tests option parsing, error messages and help for node programs. */
import { describe, expect, it } from "vitest";
import { oneOf, parseOptions, integerOption } from "../../../lab/node/options.ts";
import { HelpRequested, OptionsError } from "../../../lab/node/options_error.ts";

const OPTIONS = { "epoch-ms": integerOption(400, 0, 1000), ack: oneOf(["local", "all"]) };

describe("parseOptions", () => {
  it("returns defaults when no arguments are given", () => {
    expect(parseOptions([], OPTIONS)).toEqual({ "epoch-ms": 400, ack: "local" });
  });

  it("accepts both '--name value' and '--name=value'", () => {
    const read = parseOptions(["--epoch-ms", "0", "--ack=all"], OPTIONS);
    expect(read).toEqual({ "epoch-ms": 0, ack: "all" });
  });

  it("ignores a leading -- separator", () => {
    expect(parseOptions(["--", "--epoch-ms=7"], OPTIONS)["epoch-ms"]).toBe(7);
  });

  it.each([
    ["--epoch-ms=1001", "--epoch-ms must be an integer from 0 to 1000, got 1001"],
    ["--epoch-ms=1.5", "an integer"],
    ["--epoch-ms=", "an integer"],
    ["--epoch-ms=1e2", "an integer"],
    ["--ack=later", "local or all, got later"],
    ["--epoch", "unknown argument --epoch: expected --epoch-ms or --ack"],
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
    expect(() => parseOptions(["--epoch-ms", "-1"], OPTIONS)).toThrow("from 0 to 1000, got -1");
  });

  it("rejects any argument when no options are defined", () => {
    const message = "unknown argument --ack: the program has no options";
    expect(() => parseOptions(["--ack", "all"], {})).toThrow(message);
  });

  it.each([["--help"], ["-h"], ["--ack", "all", "--help"]])(
    "throws HelpRequested with the help text for %s %s %s",
    (...args) => {
      const table = {
        "epoch-ms": integerOption(400, 0, 1000, "epoch interval"),
        ack: oneOf(["local", "all"]),
        "own-ms": integerOption(-1, 0, 9),
      };
      const text = `
  --epoch-ms <value>  epoch interval: an integer from 0 to 1000 [400]
  --ack <value>       local or all [local]
  --own-ms <value>    an integer from 0 to 9
  -h, --help          show this help`;
      expect(() => parseOptions(args, table)).toThrow(new HelpRequested(text.slice(1)));
    },
  );
});
