import { LEVEL } from '../../std/feature-level.ts';
import { ID_STEP } from '../config/host-layout.ts';
import type { BrokerEndpoints } from './broker-endpoints.ts';

export type KnownBroker = Pick<BrokerEndpoints, 'brokerId' | 'raftHost' | 'brokerHost'>;

/**
 * Why a new broker with broker.host must not register yet: the cluster could take it and another broker of its host for
 * two hosts. `known` is undefined below the feature level that stores hosts.
 */
export function hostObstacle(broker: KnownBroker, known: readonly KnownBroker[] | undefined): string | undefined {
  const waits = `Broker ${broker.brokerId} waits to join with broker.host=${broker.brokerHost}`;
  if (known === undefined) {
    return `${waits}, because the cluster keeps replicas on separate hosts only from feature level ${LEVEL.hosts}. Upgrade all brokers, then run: flotilla cluster raise`;
  }
  const isSibling = ({ brokerId, raftHost }: KnownBroker): boolean =>
    raftHost === broker.raftHost && (broker.brokerId - brokerId) % ID_STEP === 0;
  const silent = known.find((each) => each.brokerHost === undefined || (each.brokerHost === null && isSibling(each)));
  if (silent === undefined) return undefined;
  return `${waits} until broker ${silent.brokerId} has registered its host. Start that broker, with broker.host if it shares a machine`;
}
