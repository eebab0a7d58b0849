/**
 * The bug: after its first response, each connection checks its empty queue of requests every millisecond. The timer's
 * delay is negative, for which Node prints a TimeoutNegativeWarning.
 */
import type { Cluster, ConnectionPool } from './internals.ts';

export function repairIdleTimer({ connectionPoolBuilder: builder }: Cluster): void {
  const { build } = builder;
  builder.build = async (address): Promise<ConnectionPool> => {
    const connections = await build(address);
    for (const { requestQueue: queue } of connections.pool) {
      const schedule = queue.scheduleCheckPendingRequests.bind(queue);
      queue.scheduleCheckPendingRequests = (): void => {
        if (queue.pending.length > 0) schedule();
      };
    }
    return connections;
  };
}
