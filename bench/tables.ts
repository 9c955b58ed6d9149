/**
 * Selects the recorded rows that the pages in docs/results/ show, and formats them as tables.
 *
 * @module
 */
import { markdownTable, replaceGeneratedSection } from "../tools/docs/markdown_parts.ts";
import type { FormattedRow } from "./report.ts";

/** The contents of docs/results/benchmarks.json, by the name of the benchmark. */
export type RecordedResults = Readonly<Record<string, RecordedResult>>;

interface RecordedResult {
  readonly date: string;
  readonly machine: string;
  readonly rows: readonly FormattedRow[];
}

/** Maps each benchmark of a table to a pattern, which selects rows by their label and baseline. */
type Selection = Readonly<Record<string, RegExp>>;

const ALL = /./;

/** The tables of each page, by the name in their markers. */
const TABLES: Readonly<Record<string, Readonly<Record<string, Selection>>>> = {
  "benchmarks.md": {
    million: { "scale:million": /^(time|peak memory)|^(CPU|Redis traffic).* one Redis/ },
    rounds: { "agreement:processes": ALL, "agreement:groups": ALL },
    messages: { "wire:rate": ALL, "wire:latency": ALL },
    simulator: { simulator: ALL, "experiment:cpu": /protocol file/ },
    writes: { "mesh:writes": /^(?!.*encrypted)(120,000|write visible|first)/ },
    disk: { "mesh:disk": ALL },
    keys: { "mesh:keys": /^(CPU to|heap)|stall.*join/ },
    sessions: { "mesh:sessions": /^authenticated|latency, p50|^memory.*3 servers/ },
    checkers: { "checkers:public": /^CPU, (etcd|Knossos)/ },
  },
  "predictions.md": {
    serf: { "agreement:serf": /^(final|false)/ },
    gossipsub: { "agreement:gossipsub": /^(D=3|D=6|scale-free)/ },
    cpu: { "agreement:libp2p-cpu": /ms: (median|99th)/ },
    redis: { "agreement:redis": /kB\/s|FAIL on all/ },
  },
};

export const PAGES: readonly string[] = Object.keys(TABLES);

/** Returns the text of one of the {@linkcode PAGES} with its tables filled in. */
export function withTables(page: string, text: string, results: RecordedResults): string {
  const tables = Object.entries(TABLES[page]!).map(
    ([name, selection]) => [name, resultTable(selection, results)] as const,
  );
  if (page === "benchmarks.md") tables.push(["missed", missedTable(results)]);
  return tables.reduce(
    (before, [name, table]) => replaceGeneratedSection(before, `npm run bench, ${name}`, table),
    text,
  );
}

function resultTable(selection: Selection, results: RecordedResults): string {
  const rows = Object.entries(selection).flatMap(([name, pattern]) =>
    results[name]!.rows.filter(({ label, baseline }) => pattern.test(`${label} ${baseline}`)),
  );
  const table = markdownTable(
    ["measurement", "hearsay", "baseline", "ratio"],
    // A row that counts events has a difference as its value, which is not a ratio.
    rows.map(({ label, ours, baseline, value }) => [
      label,
      ours,
      baseline,
      value.includes("x") ? value : "–",
    ]),
  );
  const byRun = Map.groupBy(Object.keys(selection), (name) => {
    const { date, machine } = results[name]!;
    return `${date}: ${machine}`;
  });
  const sources = [...byRun].map(
    ([run, names]) => `Measured with \`npm run bench -- ${names.join(" ")}\` on ${run}.`,
  );
  return `${table}\n\n${sources.join("\n")}`;
}

function missedTable(results: RecordedResults): string {
  return markdownTable(
    ["benchmark", "measurement", "ratio to the baseline", "target"],
    Object.entries(results).flatMap(([name, { rows }]) =>
      rows
        .filter(({ status }) => status === "MISSED")
        .map(({ label, value, target }) => [`\`${name}\``, label, value, target]),
    ),
  );
}
