export * from "#mod";
