export * from "../robots/node/mod.ts";
