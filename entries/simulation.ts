export * from "../coordinator/simulator/mod.ts";
