/**
 * Prints the line coverage that the mesh simulation reaches on its own. Exits with status 1 if a seed
 * fails or a component is below the target.
 *
 * Options: `--seeds N`, `--robots N` (default: drawn per seed), and `--missed`, which lists the lines
 * that never ran.
 *
 * @module
 */
import { globSync, readFileSync } from "node:fs";
import { Session } from "node:inspector/promises";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";

import { type LineCoverage, lineCoverage } from "./line_coverage.ts";

const ROOT = new URL("../../", import.meta.url);
const TARGET_PERCENT = 90;

/** Maps each row of the report to the files that it covers. */
const COMPONENTS = {
  mesh: "mesh/{*.ts,{base,collections,discovery,expiry,membership,messaging,monitoring,node,replication}/*.ts}",
  "mesh/dots": "mesh/dots/*.ts",
  "lib/storage": "lib/storage/*.ts",
  "mesh/transport/{datagrams,udp}": "mesh/transport/{datagrams,udp}/*.ts",
};

/** Storage for workbench nodes and for the secret's output file, which the mesh never imports. */
const EXCLUDED = [
  "lib/storage/disk_journal.ts",
  "lib/storage/file_disk.ts",
  "lib/storage/write_atomically.ts",
];

const { values } = parseArgs({
  options: {
    seeds: { type: "string", default: "200" },
    robots: { type: "string" },
    missed: { type: "boolean", default: false },
  },
});

const session = new Session();
session.connect();
await session.post("Profiler.enable");
await session.post("Profiler.startPreciseCoverage", { callCount: true, detailed: true });
await simulateSeeds();
const { result: scripts } = await session.post("Profiler.takePreciseCoverage");
session.disconnect();

const rows = Object.entries(COMPONENTS).map(([component, pattern]) => {
  const files = globSync(pattern, { cwd: fileURLToPath(ROOT) })
    .sort()
    .map(measure);
  const used = summarize(files.filter(({ file }) => !EXCLUDED.includes(file)));
  if (used.percent < TARGET_PERCENT) process.exitCode = 1;
  return `| ${component} | ${used.text} | ${summarize(files).text} |`;
});
console.log(
  `| component | lines covered | without exclusions |\n|---|--:|--:|\n${rows.join("\n")}`,
);
console.log(`\nExcluded: ${EXCLUDED.join(", ")}`);

async function simulateSeeds(): Promise<void> {
  // V8 instruments only the code that is loaded after coverage has started.
  const { deploymentScenario } = await import("./deployment/deployment_scenario.ts");
  const { simulate } = await import("./mesh/mesh_system.ts");
  const options = values.robots === undefined ? {} : { nodes: Number(values.robots) };
  for (let seed = 1; seed <= Number(values.seeds); seed++) {
    const [violation] = (await simulate(deploymentScenario(String(seed), options))).violations;
    if (violation === undefined) continue;
    console.error(`seed ${seed} violates ${violation.checker}: ${violation.what}`);
    process.exitCode = 1;
  }
}

function measure(file: string): LineCoverage & { readonly file: string } {
  const location = new URL(file, ROOT);
  const functions = scripts.find(({ url }) => url === location.href)?.functions ?? [];
  const lines = lineCoverage(
    readFileSync(location, "utf8"),
    functions.flatMap(({ ranges }) => ranges),
  );
  if (values.missed && lines.missed.length > 0) console.log(`${file}: ${lines.missed.join(" ")}`);
  return { file, ...lines };
}

function summarize(files: readonly LineCoverage[]): { percent: number; text: string } {
  const count = files.flatMap(({ covered }) => covered).length;
  const total = count + files.flatMap(({ missed }) => missed).length;
  const percent = (100 * count) / total;
  return { percent, text: `${percent.toFixed(1)}% (${count}/${total})` };
}
