export * from "#redis";
