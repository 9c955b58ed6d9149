export * from "../coordinator/testing/mod.ts";
