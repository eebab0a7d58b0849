/** The brokers that clients of a listener are told of. */
import type { Cluster } from '../cluster/cluster.ts';
import type { HandlerServices } from './handler-services.ts';

const REGISTRATION_WAIT_MS = 2_000;

export function listedBrokers(cluster: Cluster, listener: string) {
  const brokers = cluster.liveBrokers().flatMap((brokerId) => {
    const address = cluster.addressOf(brokerId, listener);
    return address === undefined ? [] : { brokerId, ...address };
  });
  // Every broker forwards what is the controller's, so this one stands in while clients can reach none.
  const controller = brokers.find(({ brokerId }) => brokerId === cluster.controllerId);
  return { brokers, controllerId: controller?.brokerId ?? cluster.brokerId };
}

/** A new broker listens a moment before it is registered, and clients give up on a list without it. */
export function whenRegistered<T>({ cluster, timers }: HandlerServices, answer: () => T | Promise<T>): T | Promise<T> {
  const isRegistered = (): boolean => cluster.image.brokers.has(cluster.brokerId);
  if (isRegistered()) return answer();
  return new Promise<void>((resolve) => {
    const settle = (): void => {
      unsubscribe();
      timer.cancel();
      resolve();
    };
    const timer = timers.after(REGISTRATION_WAIT_MS, settle);
    const unsubscribe = cluster.onImageChanged(() => isRegistered() && settle());
  }).then(answer);
}
