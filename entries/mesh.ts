export * from "../robots/mesh/mod.ts";
