export * from "#node";
