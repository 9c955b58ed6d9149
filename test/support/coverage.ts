/**
 * Adapts Vitest's V8 coverage provider to the ways in which the tests load the sources, and prints
 * a summary by directory. The built-in text reporter would print a row for each of 1,000 files.
 *
 * @module
 */
import type { Profiler } from "node:inspector";
import { relative, sep } from "node:path";
import v8 from "@vitest/coverage-v8";
import type { V8CoverageProvider } from "@vitest/coverage-v8/dist/provider.js";
import type { CoverageProviderModule } from "vitest/node";

type CoverageMap = ReturnType<V8CoverageProvider["createCoverageMap"]>;

const METRICS = ["lines", "functions", "branches"] as const;

export default {
  ...v8,

  startCoverage(options) {
    // Vitest disables the compile cache, because V8 counts no blocks in cached code. Child
    // processes that are not counted can keep it, and then start much faster.
    if (!options.autoAttachSubprocess) delete process.env["NODE_DISABLE_COMPILE_CACHE"];
    return v8.startCoverage!.call(this, options);
  },

  async getProvider() {
    const { V8CoverageProvider: Base } = await import("@vitest/coverage-v8/dist/provider.js");
    return new (class extends Base {
      override readCoverageFiles: V8CoverageProvider["readCoverageFiles"] = (handlers) =>
        super.readCoverageFiles<Profiler.TakePreciseCoverageReturnType>({
          ...handlers,
          onFileRead: ({ result }) =>
            handlers.onFileRead({ result: result.filter(isOriginal) } as never),
        });

      // Node loads the sources, so Vite never transforms them.
      override transformFile: V8CoverageProvider["transformFile"] = (url, project, environment) =>
        super.transformFile(url, project, environment, false);

      override async generateReports(map: CoverageMap, allTestsRun?: boolean): Promise<void> {
        await super.generateReports(map, allTestsRun);
        const { root } = this.ctx.config;
        const page = relative(root, `${this.options.reportsDirectory}/index.html`);
        this.ctx.logger.log(`${summarize(map, root)}\n\nFor files and lines, open ${page}`);
      }
    })();
  },
} satisfies CoverageProviderModule;

/**
 * Returns whether a script has the text of its file. V8 reports character offsets, so the counts of
 * a rewritten script would be attributed to the wrong lines.
 */
function isOriginal({ url, functions }: Profiler.ScriptCoverage): boolean {
  // The program simulator wraps each module in a function, which follows an opening parenthesis.
  const isSimulated = functions.some(({ ranges }) => ranges[0]?.startOffset === 1);
  return !isSimulated && !url.includes("?mutant=");
}

/** Formats a table without ui/terminal, since a module loaded before counting starts is missed. */
function summarize(map: CoverageMap, root: string): string {
  const all = map.files().toSorted();
  if (all.length === 0) return "No file matches coverage.include.";
  const directories = Map.groupBy(all, (file) => relative(root, file).split(sep)[0]!);
  const rows = [...directories.set("total", all)].map(([name, files]) => {
    const sum = files
      .map((file) => map.fileCoverageFor(file).toSummary())
      .reduce((a, b) => a.merge(b));
    return [name, ...METRICS.map((metric) => `${Number(sum[metric].pct).toFixed(1)}%`)];
  });
  return [["directory", ...METRICS], ...rows]
    .map((row) => row.map((cell, i) => (i === 0 ? cell.padEnd(12) : cell.padStart(11))).join(""))
    .join("\n");
}
