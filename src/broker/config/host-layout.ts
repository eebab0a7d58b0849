/** Where the brokers of one properties file lie (brokers.per.host). Index 0 is the broker that the file describes. */

/** Broker `index` has the id `node.id + ID_STEP * index`. */
export const ID_STEP = 1000;

export function hostedId(nodeId: number, index: number): number {
  return nodeId + ID_STEP * index;
}

/** The folder of a further broker. It lies inside log.dirs and wal.dir, because their parents may be read-only. */
export function hostedFolder(id: number): string {
  return `broker-${id}`;
}
