/** Tests argument validation and help output of the bundled node programs. */
import { describe, expect, it } from "vitest";
import { checkArgs } from "../../../apps/glomers/check_args.ts";
import { PROGRAMS } from "../../../apps/glomers/programs.ts";

const EACH = Object.entries(PROGRAMS);

describe("checkArgs", () => {
  it.each(EACH)("prints help for %s and rejects unknown options", async (_, { load }) => {
    const program = await load();
    const help = checkArgs(program, ["--help"]);
    expect(help).toEqual({
      kind: "help",
      text: expect.stringMatching(/^( {2}.*\n)* {2}-h, --help +show this help$/),
    });
    const problem = expect.stringMatching(/^unknown argument --no-such: .+$/);
    expect(checkArgs(program, ["--no-such"])).toEqual({ kind: "refused", problem });
    expect(checkArgs(program, [])).toEqual({ kind: "accepted" });
  });

  it("accepts valid options", async () => {
    const program = await PROGRAMS["g-counter"]!.load();
    expect(checkArgs(program, ["--gossip-interval", "7ms"])).toEqual({ kind: "accepted" });
  });

  it("does not report a program crash as an argument error", () => {
    const outcome = checkArgs(
      ({ args }) => {
        throw new Error(`a bug with ${args.length}`);
      },
      ["--x"],
    );
    expect(outcome).toEqual({ kind: "accepted" });
  });

  it("argument validation delivers no messages and fires no timers", () => {
    let hasFired = false;
    const outcome = checkArgs(
      (node) => {
        void node.args;
        node.send("n1", { type: "hello" });
        node.after(0, () => void (hasFired = true));
      },
      ["--x"],
    );
    expect([outcome, hasFired]).toEqual([{ kind: "accepted" }, false]);
  });
});
