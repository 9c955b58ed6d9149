export * from "../crdt/mod.ts";
