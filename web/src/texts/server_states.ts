// The states of nodes, secondary servers and backends, where the node has no present knowledge.

export const states = {
  unknown: "unknown",
  notAnswered: "has not answered yet",
  wasCurrent: "up to date when last asked",
};
