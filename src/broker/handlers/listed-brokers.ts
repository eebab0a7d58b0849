/** The brokers that are listed to a listener's clients. */
import type { Cluster } from '../cluster/cluster.ts';
import type { HandlerServices } from './handler-services.ts';

const REGISTRATION_WAIT_MS = 2_000;

export function listedBrokers(cluster: Cluster, listener: string) {
  const brokers = cluster.liveBrokers().flatMap((brokerId) => {
    const address = cluster.addressOf(brokerId, listener);
    return address === undefined ? [] : { brokerId, ...address };
  });
  // Any broker forwards controller requests, so this one stands in if clients cannot reach the controller.
  const controller = brokers.find(({ brokerId }) => brokerId === cluster.controllerId);
  return { brokers, controllerId: controller?.brokerId ?? cluster.brokerId };
}

/** A new broker starts listening just before it is registered, and clients fail on a broker list without it. */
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
