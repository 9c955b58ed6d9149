export default {
  parameters: { rounds: 9, observeEvery: 2 },
  start: (robot) => ({ report: () => robot.id }),
  observe: () => (reports, round) => ({
    load: [...reports.values()].map((id) => id * (round < 4 ? 1 : 2)),
    late: round > 8 ? 0.5 : undefined,
  }),
};
