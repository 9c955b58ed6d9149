export * from "../lab/testing/mod.ts";
