export const texts = {
  waiting: (count: number) =>
    `${count === 1 ? "1 change holds" : `${count} changes hold`} only on this node, until the other nodes are back.`,
  refused: (count: number) =>
    `The cluster has refused ${count === 1 ? "1 change that was" : `${count} changes that were`} made while this node was alone.`,
};
