export * from "../mesh/adapters/keyv.ts";
