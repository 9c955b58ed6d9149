/**
 * Orders the test files so that workers run related files one after another.
 *
 * @module
 */
import { relative, sep } from "node:path";
import { BaseSequencer, type TestSpecification } from "vitest/node";

/**
 * Refines Vitest's order, which puts the longest files first, or the largest in a fresh clone.
 *
 * V8 discards compiled code that has not run for a while, so files that compute in their worker are
 * grouped by their directory below test/. Files that start processes precede them, because their
 * servers and pages would use processor time for as long as a simulation holds them up.
 */
export class AreaSequencer extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const projects = Map.groupBy(await super.sort(files), ({ project }) => project);
    return [...projects.values()].flatMap((inProject) => [
      ...inProject.filter(startsProcesses),
      ...groupByArea(inProject.filter((file) => !startsProcesses(file))),
    ]);
  }
}

function startsProcesses({ project, moduleId }: TestSpecification): boolean {
  return project.name !== "unit" && !moduleId.endsWith("_slow_test.ts");
}

function groupByArea(files: readonly TestSpecification[]): TestSpecification[] {
  const areas = Map.groupBy(
    files,
    ({ project, moduleId }) => relative(project.config.root, moduleId).split(sep)[1],
  );
  return [...areas.values()].flat();
}
