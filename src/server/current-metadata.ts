/** Keeps clients away from a broker whose metadata may be out of date. */

import type { Cluster } from '../broker/cluster/cluster.ts';
import type { ClusterController } from '../broker/cluster/controller/cluster-controller.ts';
import { MetadataFreshness } from '../broker/cluster/metadata/metadata-freshness.ts';
import type { ClientListener } from '../broker/network/client-listener.ts';
import { firstUsersOf } from '../broker/network/sasl-servers.ts';
import { directoryId } from '../raft/identity/store-claim.ts';
import { sleep } from '../std/sleep.ts';
import type { Assembly } from './assemble.ts';
import type { StartContext } from './start-context.ts';

const ATTEMPTS_BEFORE_WARNING = 3;
const RETRY_MS = 50;

/**
 * A user who was deleted or lost a permission while this broker was offline must not get in. And a login before the
 * bootstrap users exist would look like a wrong password.
 */
export async function untilMetadataIsCurrent(
  { config, machine, shutdown }: StartContext,
  { services: { controller: cluster }, authorizer, refresh }: Assembly,
): Promise<void> {
  const needsFirstUsers = firstUsersOf(config) !== undefined;
  if (!needsFirstUsers && !authorizer.isEnabled) return;
  const { timers, log } = machine;
  for (let attempt = 1; !shutdown.hasBegun; attempt++) {
    const isCurrent = await refresh();
    const { image } = cluster;
    const live = new Set(cluster.liveBrokers());
    const away = [...image.brokers.values()].filter((broker) => !live.has(broker.brokerId));
    if (!isCurrent && attempt === ATTEMPTS_BEFORE_WARNING && away.length > 0) {
      const ids = away.map((each) => each.brokerId);
      const directories = away.map((each) => directoryId(each.storeId));
      log.warn(
        {},
        `No client is served before a controller confirms the users and ACLs. Start brokers ${ids.join(', ')}. If their data is lost for good, restart this broker with recovery.lost.directory.ids=${directories.join(',')}`,
      );
    }
    const hasUsers = image.security.secret !== undefined;
    if (isCurrent && (hasUsers || !needsFirstUsers)) return;
    await sleep(timers, RETRY_MS);
  }
}

export function admitClientsOnceCaughtUp(
  { machine: { timers }, front, shutdown, fail }: StartContext,
  cluster: ClusterController,
): void {
  shutdown.first(front.gate.admitToolsSoon(timers));
  const admit = async (): Promise<void> => {
    while (!shutdown.hasBegun && !cluster.hasCaughtUp) await cluster.catchUp();
    if (shutdown.hasBegun) return;
    front.gateway?.invite();
    front.gate.open();
  };
  admit().catch(fail);
}

export function suspendWhileStale(
  { config, machine, shutdown, fail }: StartContext,
  cluster: Cluster,
  listener: ClientListener,
): void {
  const { clock, timers, log } = machine;
  const maxMs = config['authorizer.stale.max.ms'];
  if (maxMs < 0) return;
  const freshness = new MetadataFreshness({
    cluster,
    clock,
    timers,
    maxMs,
    onChange: (isStale) => {
      if (isStale)
        log.error(
          { 'authorizer.stale.max.ms': maxMs },
          'Not serving clients, because users and ACLs may be out of date',
        );
      else log.info({}, 'Serving clients again');
      listener.suspend(isStale);
    },
    fail,
  });
  freshness.start();
  shutdown.first(() => freshness.stop());
}
