/**
 * Validates the field names and types of a user-supplied scenario. A misspelled field would
 * otherwise be ignored, and the run would pass without the intended faults.
 *
 * @module
 */
import { InvalidValueError } from "../../../../lib/errors.ts";
import { parsePlan } from "../../../../lib/faults/parse_plan.ts";
import { robotsInPlan } from "../../../../lib/faults/plan.ts";
import { robotName } from "../../../../lib/ids.ts";
import { DEFAULT_SCENARIO, type Scenario } from "../scenario.ts";
import { checkKnown, checkObject, checkType, typeOf } from "./check_fields.ts";

/** Excludes `heal`, because a run that never heals skips the final invariants. */
const SCENARIO_FIELDS = [...Object.keys(DEFAULT_SCENARIO), "strategy", "skippedTicks"];

/**
 * @throws InvalidTypeError if a field is unknown, missing or of the wrong type.
 * @throws InvalidValueError if the fault plan is invalid or names a robot that does not exist.
 */
export function checkScenarioFields(scenario: Scenario): void {
  const fields = checkObject("scenario", scenario);
  checkKnown("scenario", Object.keys(fields), SCENARIO_FIELDS);
  parsePlan(scenario.plan, "scenario.plan");
  for (const [name, example] of Object.entries(DEFAULT_SCENARIO))
    checkType(`scenario.${name}`, typeOf(example), fields[name]);
  const names = new Set<string>(Array.from({ length: scenario.robots }, (_, i) => robotName(i)));
  const unknown = robotsInPlan(scenario.plan).find((name) => !names.has(name));
  if (unknown === undefined) return;
  throw new InvalidValueError(
    `cannot use scenario.plan: unknown robot ${unknown}, expected r1 to r${scenario.robots}`,
  );
}
