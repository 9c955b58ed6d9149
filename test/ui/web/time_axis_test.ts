/** Tests the labels of the timeline. */
import { expect, test } from "vitest";
import { outageLabel } from "../../../ui/web/client/time_axis.ts";

test.each([
  ["r7", "r7 down"],
  ["r1-r900", "down"],
])("labels an outage of %s as '%s', which fits the margin", (name, label) => {
  expect(outageLabel([name], [{ robot: 0, condition: "down", fromS: 1, toS: 2 }])).toBe(label);
});

test("does not label three robots that were down one after another as '3 down'", () => {
  const outages = [0, 1, 2].map(
    (robot) => ({ robot, condition: "down", fromS: 2 * robot + 1, toS: 2 * robot + 2 }) as const,
  );
  expect(outageLabel(["r1", "r2", "r3"], outages)).toBe("3 affected");
});
