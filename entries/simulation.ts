export * from "../lab/simulator/mod.ts";
