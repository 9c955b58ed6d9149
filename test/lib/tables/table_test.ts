import { expect, test } from "vitest";
import { formatCsv } from "../../../lib/tables/table.ts";

test("writes numbers, booleans and texts as pandas and R read them", () => {
  expect(formatCsv([[-1.5, "-2e-7", Infinity, true, undefined, 'a, "b"'], ["x\ny"]])).toBe(
    '-1.5,-2e-7,Inf,TRUE,,"a, ""b"""\n"x\ny"\n',
  );
});

test.each(["=1+1", "+1+1", "-1+1", "@SUM(A1)", "\t=1", " =1", "=1+1\nsecond line"])(
  "keeps a spreadsheet from evaluating %j",
  (text) => {
    expect(formatCsv([[text]])).toBe(`"'${text}"\n`);
  },
);
