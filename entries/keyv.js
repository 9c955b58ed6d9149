export * from "#keyv";
