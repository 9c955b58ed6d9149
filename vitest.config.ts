import { defineConfig } from "vitest/config";

const SMOKE = ["test/smoke/*_test.ts"];
const E2E = ["test/e2e/**/*_test.ts", "test/**/*_{e2e,slow}_test.ts"];

/** See CONTRIBUTING.md for the tiers. `--mode long` runs the full range of seeds. */
export default defineConfig(({ mode }) => {
  const isLong = mode === "long";
  const common = (timeoutMs: number) => ({
    provide: { isLong },
    // The CLI's suggested commands depend on the npm script that started it.
    env: { npm_lifecycle_event: "test" },
    testTimeout: isLong ? 6_000_000 : timeoutMs,
    hookTimeout: isLong ? 6_000_000 : timeoutMs,
  });
  const withRedis = {
    ...common(600_000),
    globalSetup: ["test/support/global_setup.ts"],
    // These tests spend much of their time waiting for other processes, so four test files can run
    // in parallel on two cores.
    maxWorkers: 4,
    sequence: { groupOrder: 1 },
  };
  return {
    test: {
      reporters: ["minimal"],
      silent: "passed-only",
      projects: [
        {
          test: {
            ...common(30_000),
            name: "unit",
            include: ["test/**/*_test.ts"],
            exclude: [...SMOKE, ...E2E],
            setupFiles: ["test/support/forbid_processes.ts"],
            maxWorkers: "100%",
            // Reuse workers across test files, because worker startup takes longer than most test
            // files.
            isolate: false,
            unstubEnvs: true,
          },
        },
        { test: { ...withRedis, name: "smoke", include: SMOKE } },
        { test: { ...withRedis, name: "e2e", include: E2E } },
      ],
    },
  };
});
