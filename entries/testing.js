export * from "#testing";
