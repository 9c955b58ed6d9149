/** Tests that the results page is self-contained and escapes all node output. */
import { Script } from "node:vm";
import { describe, expect, test } from "vitest";

import type { Json } from "../../../../workbench/checkers/history.ts";
import { hash } from "../../../../ui/web/page.ts";
import { renderPage } from "../../../../workbench/maelstrom/page/page.ts";
import type { TestOutcome } from "../../../../workbench/maelstrom/record/record.ts";
import type { Anomaly } from "../../../../workbench/maelstrom/workload.ts";
import { event, HISTORY, outcomeOf, SECOND } from "./outcome.ts";

const MESSAGES = [event(0, 1, "sent"), event(0, 1.2, "lost")];

function render(outcome: TestOutcome, reportText = "Report text."): Promise<string> {
  return renderPage({ outcome, reportText, messages: MESSAGES });
}

/** Returns the names of all HTML tags outside scripts and styles. */
function tagsOf(page: string): string[] {
  const visible = page.replaceAll(/<(script|style)\b[^>]*>[^]*?<\/\1>/g, "");
  return [...visible.matchAll(/<\/?([a-zA-Z][^\s/>]*)/g)].map(([, name]) => name!);
}

function lost(value: number): Anomaly {
  return { anomaly: "lost", what: `${value} is lost`, events: [0, 1], value };
}

describe("renderPage", () => {
  test("shows the verdict, the anomalies and the report above the charts", async () => {
    const page = await render(outcomeOf(HISTORY), "n0 sent no messages.");
    const positions = [
      "INVALID: lost",
      "17 was never read",
      "n0 sent no messages.",
      "Over time",
    ].map((text) => page.indexOf(text, page.indexOf("<main>")));
    expect(positions).not.toContain(-1);
    expect(positions).toEqual(positions.toSorted((a, b) => a - b));
  });

  test("has one h1 and skips no heading level", async () => {
    const page = await render(outcomeOf(HISTORY));
    const levels = [...page.matchAll(/<h(\d)/g)].map(([, level]) => Number(level));
    expect(levels.filter((level) => level === 1)).toHaveLength(1);
    for (const [i, level] of levels.entries()) {
      expect(level - (levels[i - 1] ?? 0)).toBeLessThanOrEqual(1);
    }
  });

  test("loads no external resources and allows only its own script and style", async () => {
    const page = await render(outcomeOf(HISTORY));
    const withoutDocsLink = page.replace(/<a id="docs-link"[^>]*>/, "");
    expect(withoutDocsLink).not.toMatch(/\s(?:src|srcset)=|@import|url\(|https?:/);
    const script = /<script>([^]*?)<\/script>/.exec(page)![1]!;
    const style = /<style>([^]*?)<\/style>/.exec(page)![1]!;
    expect(page).toContain(`script-src '${hash(script)}'; style-src '${hash(style)}'`);
    expect(page).not.toMatch(/\son[a-z]+=|style="/);
  });

  test("embeds a syntactically valid script without imports or exports", async () => {
    const page = await render(outcomeOf(HISTORY));
    const script = /<script>([^]*?)<\/script>/.exec(page)![1]!;
    expect(() => new Script(script)).not.toThrow();
    expect(script).not.toMatch(/^\s*(?:import|export)\b/m);
  });

  test("labels and shades every fault in every chart", async () => {
    const page = await render(outcomeOf(HISTORY));
    expect(page.match(/class="fault cut"/g)).toHaveLength(3);
    expect(page.match(/class="fault kill"/g)).toHaveLength(6);
    expect(page).toContain("n0 | n1 (1.000 s to 2.000 s)");
  });

  test("groups anomalies by type and links them to their events in the message diagram", async () => {
    const problems: Anomaly[] = [
      lost(0),
      lost(1),
      { anomaly: "lost", what: "5 more: 7 in all", events: [] },
      { anomaly: "expectation", what: "expected p50 < 4", events: [] },
    ];
    const page = await render({ ...outcomeOf(HISTORY), problems });
    expect(page.match(/<strong>lost<\/strong>/g)).toHaveLength(1);
    expect(page).toContain("<summary>1 more like this, and 5 more: 7 in all</summary>");
    const queries = [...page.matchAll(/data-find="([^"]*)"/g)].map(([, text]) => text);
    expect(queries).toEqual(["=0", "=1"]);
    expect(page).toContain("Show all messages from 1.000 s to 1.500 s");
  });

  test("renders identical HTML for the same input", async () => {
    expect(await render(outcomeOf(HISTORY))).toBe(await render(outcomeOf(HISTORY)));
  });

  test("renders an empty history without NaN or undefined", async () => {
    const { record, ...rest } = outcomeOf([]);
    const empty = { ...rest, problems: [], record: { ...record, faultEvents: [], endedNs: 0 } };
    const page = await renderPage({ outcome: empty, reportText: "", messages: [] });
    expect(page).toContain("No operations were performed.");
    expect(page).not.toContain("Operations by function");
    const words = page.replaceAll(/<script\b[^>]*>[^]*?<\/script>/g, "");
    expect(words).not.toMatch(/NaN|Infinity|undefined/);
  });

  test("omits the charts that would be empty", async () => {
    const page = await render(outcomeOf(HISTORY.slice(2)));
    expect(page).toContain("Throughput");
    expect(page).not.toContain("Latency quantiles");
  });

  test("omits the latency charts if no operation took any time", async () => {
    const page = await render(outcomeOf(HISTORY.map((each) => ({ ...each, timeNs: SECOND }))));
    expect(page).not.toMatch(/Operation latency|Latency quantiles/);
  });

  test("qualifies a valid verdict with its warning", async () => {
    const valid = {
      valid: true,
      problems: [],
      warning: "strict mode objects",
      strictViolations: [lost(7)],
    };
    const page = await render({ ...outcomeOf(HISTORY), ...valid });
    expect(page).toMatch(
      /class="verdict info">VALID WITH WARNINGS: strict mode objects[^]*7 is lost/,
    );
  });

  test("includes the command that reproduces the test", async () => {
    const page = await render(outcomeOf(HISTORY));
    expect(page).toContain("hearsay test -w broadcast --bin PROGRAM --node-count 2");
    expect(page).toContain("--seed 1");
  });
});

describe("renderPage with malicious node output", () => {
  const EVIL = `</script></pre><img src=x onerror=alert(1)>"'&<svg onload=alert(2)>\u202e\0`;

  test("escapes HTML in every field", async () => {
    const { record, ...rest } = outcomeOf(
      HISTORY.map((each) => ({ ...each, value: { [EVIL]: EVIL } as Json, error: EVIL })),
    );
    const evil: TestOutcome = {
      ...rest,
      problems: [{ anomaly: EVIL, what: EVIL, events: [0], value: EVIL }],
      results: { [EVIL]: EVIL },
      record: {
        ...record,
        abortReason: EVIL,
        plan: { ...record.plan, seed: EVIL, args: [EVIL], nodes: [EVIL] },
        faultEvents: [{ atNs: SECOND, f: "kill", what: EVIL, nodes: [EVIL] }],
        crashes: [{ node: EVIL, atNs: 1, how: EVIL, lastLines: [EVIL] }],
        badOutput: [{ node: EVIL, atNs: 1, line: 1, text: EVIL, reason: EVIL }],
        badResponses: [
          { node: EVIL, atNs: 1, event: 0, request: EVIL, response: [EVIL], reason: EVIL },
        ],
      },
    };
    const messages = [{ ...event(0, 1, "sent", { type: EVIL }), src: EVIL }];
    const page = await renderPage({ outcome: evil, reportText: EVIL, messages });
    expect(tagsOf(page)).not.toContain("img");
    expect(page).not.toMatch(/<svg onload|<img/);
    expect(page).not.toContain("\u202e");
    expect(page).toContain("&lt;/script&gt;");
    // Opening and closing script tags must be balanced.
    expect(page.match(/<\/script>/g)).toHaveLength(page.match(/<script\b/g)!.length);
  });
});
