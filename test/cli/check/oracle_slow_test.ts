/** Compares `hearsay check` with the recorded verdicts of Jepsen's checkers. */
import { toEDNStringFromSimpleObject } from "edn-data";
import { expect, it } from "vitest";
import { loadCases } from "../../workbench/checkers/oracle.ts";
import { runs } from "../../support/runs.ts";
import { check } from "./fixture.ts";

interface Results {
  readonly valid?: boolean | string;
  readonly "valid?"?: boolean | string;
  readonly serializable?: Results;
  readonly results?: Results;
}

function verdictOf(recorded: Results): boolean | string | undefined {
  const nested = recorded.results ?? recorded.serializable;
  return nested === undefined ? (recorded.valid ?? recorded["valid?"]) : verdictOf(nested);
}

/** Writes an event as EDN. Kafka's keys are digits, which the library refuses as keywords. */
function toEdn(event: unknown): string {
  const escaped = JSON.stringify(event).replaceAll(/"(\d+)":/g, '"digits-$1":');
  return toEDNStringFromSimpleObject(JSON.parse(escaped)).replaceAll(":digits-", ":");
}

it.each([
  ["lin_register", "cas-register"],
  ["set_full", "set-full"],
  ["counter", "counter"],
  ["kafka", "kafka"],
  ["txn_list_append", "list-append -c serializable"],
  ["txn_rw_register", "rw-register -c serializable"],
])("gives the recorded verdicts of %s as JSONL and as EDN", async (name, args) => {
  const cases = loadCases<Results>(name)
    .filter((each) => verdictOf(each) !== "error")
    .slice(0, runs(40, 450));
  for (const format of [(event: unknown) => JSON.stringify(event), toEdn]) {
    const sources = cases.map(({ history }) => history.map((event) => format(event)).join("\n"));
    const { stdout, stderr } = await check(`${args} --compat --json`, ...sources);
    expect(stderr).toBe("");
    expect(JSON.parse(stdout)).toMatchObject({
      files: cases.map((each) => ({ valid: verdictOf(each) })),
    });
  }
});
