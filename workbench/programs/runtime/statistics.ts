/**
 * The use of memory, processors and the event loop that a simulated process reports. It is that of
 * an idle process, because computation takes no virtual time.
 *
 * @module
 */
import os from "node:os";
import perfHooks from "node:perf_hooks";
import v8 from "node:v8";
import type { Patches } from "./context.ts";

/** The reported size of every quantity of memory. Real sizes differ from run to run. */
const MEMORY_BYTES = 2 ** 26;

export function patchStatistics(patches: Patches): void {
  const memory = ["rss", "heapTotal", "heapUsed", "external", "arrayBuffers"];
  patches.route(process.memoryUsage, "rss", () => MEMORY_BYTES);
  patches.route(process, "memoryUsage", () =>
    Object.fromEntries(memory.map((name) => [name, MEMORY_BYTES])),
  );
  patches.route(process, "constrainedMemory", () => 0);
  patches.route(v8, "getHeapStatistics", (_process, _args, real) => ({
    ...withNumbers(real(), MEMORY_BYTES),
    heap_size_limit: 32 * MEMORY_BYTES,
  }));
  patches.route(process, "cpuUsage", () => ({ user: 0, system: 0 }));
  patches.route(os, "uptime", ({ run }) => run.cluster.nowMs() / 1000);
  patches.route(os, "loadavg", () => [0, 0, 0]);
  patches.route(os, "availableParallelism", () => 1);
  const times = { user: 0, nice: 0, sys: 0, idle: 0, irq: 0 };
  patches.route(os, "cpus", () => [{ model: "simulated", speed: 0, times: { ...times } }]);
  for (const name of ["freemem", "totalmem"]) patches.route(os, name, () => 64 * MEMORY_BYTES);
  patches.route(v8, "getHeapSpaceStatistics", (_process, _args, real) =>
    (real() as object[]).map((space) => withNumbers(space, MEMORY_BYTES)),
  );
  patches.route(process, "resourceUsage", (_process, _args, real) => withNumbers(real(), 0));
  patches.route(process, "getActiveResourcesInfo", ({ resources }) =>
    [...resources].flatMap((resource) => (resource.hasRef() && resource.type) || []),
  );
  for (const name of ["_getActiveHandles", "_getActiveRequests"].filter((key) => key in process))
    patches.route(process, name, () => []);
  patchEventLoop(patches);
}

function patchEventLoop(patches: Patches): void {
  type Use = perfHooks.EventLoopUtilization;
  for (const owner of [performance, perfHooks].filter((each) => "eventLoopUtilization" in each))
    patches.route(owner, "eventLoopUtilization", (_process, [first, second]: [Use?, Use?]) => {
      const idle = second ? first!.idle - second.idle : performance.now() - (first?.idle ?? 0);
      return { idle, active: 0, utilization: 0 };
    });
  patches.route(perfHooks, "monitorEventLoopDelay", (_, [options]: [{ resolution?: number }?]) => {
    const histogram = perfHooks.createHistogram();
    const clear = histogram.reset.bind(histogram);
    // The samples of an idle event loop equal the interval between them.
    const reset = (): void => {
      clear();
      histogram.record((options?.resolution ?? 10) * 1e6);
    };
    reset();
    const methods = { reset, enable: () => true, disable: () => true, [Symbol.dispose]() {} };
    return Object.assign(histogram, methods);
  });
  // No seed controls when garbage is collected, so a process never observes it.
  const { prototype } = perfHooks.PerformanceObserver;
  patches.route(prototype, "observe", (process, [options]: [ObserveOptions?]) => {
    const other = (options?.entryTypes ?? [options?.type]).filter((type) => type !== "gc");
    if (other.length > 0)
      throw process.escape(`a PerformanceObserver for ${other.join(", ")} is not simulated`);
  });
}

interface ObserveOptions {
  readonly entryTypes?: readonly string[];
  readonly type?: string;
}

/** Copies an object, and replaces each of its numbers by `value`. */
function withNumbers(object: unknown, value: number): object {
  const entries = Object.entries(object as Record<string, unknown>);
  return Object.fromEntries(
    entries.map(([name, real]) => [name, typeof real === "number" ? value : real]),
  );
}
