export * from "../lab/node/mod.ts";
