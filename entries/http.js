export * from "#http";
