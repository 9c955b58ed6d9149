export * from "../mesh/mod.ts";
