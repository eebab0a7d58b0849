/** The brokers that are listed to a listener's clients. */

import type { BrokerId } from '../../std/brands.ts';
import { type BrokerAddress, reachableBrokers } from '../cluster/cluster.ts';
import type { RequestContext } from '../network/dispatch.ts';
import { isOwnTool } from '../network/known-clients.ts';
import type { HandlerServices } from './handler-services.ts';

export interface ListedBrokers {
  readonly brokers: readonly (BrokerAddress & { readonly brokerId: BrokerId })[];
  readonly controllerId: BrokerId;
}

/**
 * The reachable brokers, followed by those of `alsoListed`.
 *
 * Clients forget the brokers that are not listed, so a broker in the minority lists all. If it lacks an address for
 * that, it closes the connection and returns undefined, and the client asks another broker.
 */
export function listedBrokers(
  services: HandlerServices,
  context: RequestContext,
  alsoListed: readonly BrokerId[] = [],
): ListedBrokers | undefined {
  const { cluster } = services;
  const addressed = (brokerId: BrokerId): ListedBrokers['brokers'] => {
    const address = cluster.addressOf(brokerId, context.listener);
    return address === undefined ? [] : [{ brokerId, ...address }];
  };
  const listsAll = cluster.isInMinority && !isOwnTool(context.clientId);
  const others = (listsAll ? [...cluster.image.brokers.keys()] : alsoListed).filter(
    (id) => !cluster.routes.isReachable(id),
  );
  if (listsAll && others.some((broker) => !isAddressKnown(services, broker, context.listener))) {
    context.closeConnection('This broker reaches no majority, and does not know the addresses of the other brokers');
    return undefined;
  }
  const reachable = reachableBrokers(cluster).flatMap(addressed);
  // Any broker forwards controller requests, so this one stands in if clients cannot reach the controller.
  const controller = reachable.find(({ brokerId }) => brokerId === cluster.controllerId);
  return {
    brokers: [...reachable, ...others.flatMap(addressed)],
    controllerId: controller?.brokerId ?? cluster.brokerId,
  };
}

/** A registration has the address of the first listener only. The others are learned from the broker itself. */
function isAddressKnown({ cluster, config }: HandlerServices, broker: BrokerId, listener: string): boolean {
  return listener === config.advertised[0]!.name || cluster.routes.clientAddressesOf(broker) !== undefined;
}
