export * from "../robots/mod.ts";
