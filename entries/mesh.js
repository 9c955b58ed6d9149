export * from "#mesh";
