/** The brokers that are listed to a listener's clients. */
import type { BrokerId } from '../../std/brands.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { HandlerServices } from './handler-services.ts';

const REGISTRATION_WAIT_MS = 2_000;

/** The live brokers, followed by those of `offline`. */
export function listedBrokers(cluster: Cluster, listener: string, offline: readonly BrokerId[] = []) {
  const addressed = (brokerId: BrokerId) => {
    const address = cluster.addressOf(brokerId, listener);
    return address === undefined ? [] : { brokerId, ...address };
  };
  const live = cluster.liveBrokers().flatMap(addressed);
  // Any broker forwards controller requests, so this one stands in if clients cannot reach the controller.
  const controller = live.find(({ brokerId }) => brokerId === cluster.controllerId);
  return { brokers: [...live, ...offline.flatMap(addressed)], controllerId: controller?.brokerId ?? cluster.brokerId };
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
