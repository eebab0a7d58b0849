/**
 * Upgrades one broker at a time, with occasional rollbacks, and then raises the feature level. It also tries to raise
 * the level too early, which must be rejected.
 */
import type { MetadataImage } from '../../../src/broker/cluster/metadata/metadata-image.ts';
import { ErrorCode } from '../../../src/kafka-protocol/error-codes.ts';
import { updateFeaturesApi } from '../../../src/kafka-protocol/messages/update-features.ts';
import { brokerId, METADATA_GROUP_ID } from '../../../src/std/brands.ts';
import { FLOOR_LEVEL, HIGHEST_FEATURE_LEVEL } from '../../../src/std/feature-level.ts';
import type { ClusterFaultsOptions } from './cluster-faults.ts';
import { imageOf } from './node-image.ts';
import type { SimulatedNode } from './simulated-node.ts';
import { VirtualClient } from './virtual-client.ts';

const PAUSE_MS_MAX = 400;
const NAP_MS = 50;
const RAISE_TIMEOUT_MS = 2_000;

/**
 * A cluster starts at the newer level if its voters were upgraded before it elected its first controller. Its level is
 * only certain once a broker has registered.
 */
export function isFoundedAt(
  level: number,
  images: readonly Pick<MetadataImage, 'featureLevel' | 'brokers'>[],
): boolean {
  return images.some(({ brokers }) => brokers.size > 0) && images.every(({ featureLevel }) => featureLevel <= level);
}

export class RollingUpgrade {
  readonly #options: ClusterFaultsOptions;
  readonly #restart: (node: SimulatedNode, gracefully: boolean) => void;
  readonly #raised: () => void;
  /** The highest level of the old version. */
  #olderLevel = HIGHEST_FEATURE_LEVEL;
  #isUnderWay = false;
  /** Once set, no broker is rolled back. */
  #mayBeRaised = false;

  /** `restart` must also kill a hung process. `raised` is called once the level is raised. */
  constructor(
    options: ClusterFaultsOptions,
    restart: (node: SimulatedNode, gracefully: boolean) => void,
    raised: () => void,
  ) {
    this.#options = options;
    this.#restart = restart;
    this.#raised = raised;
  }

  /** Before any broker starts. */
  prepare(): void {
    const { nodes, random } = this.#options;
    this.#olderLevel = FLOOR_LEVEL + random.below(HIGHEST_FEATURE_LEVEL - FLOOR_LEVEL);
    for (const node of nodes) node.highestFeatureLevel = this.#olderLevel;
  }

  /** Goes through all brokers, while `isWanted`. False if it is under way, or nothing is left to do. */
  begin(isWanted: () => boolean): boolean {
    if (this.#isUnderWay || this.#mayBeRaised) return false;
    this.#isUnderWay = true;
    this.#run(isWanted).then(() => {
      this.#isUnderWay = false;
    }, this.#options.fail);
    return true;
  }

  /**
   * Newer voters can form a cluster before an older one connects, and then reject it. This upgrades such brokers and
   * returns whether there were any. A registered broker must never be rejected, so it is left alone.
   */
  upgradeLatecomers(): boolean {
    const { nodes } = this.#options;
    const images = nodes.flatMap((node) => imageOf(node) ?? []);
    const latecomers = nodes.filter(
      (node) =>
        images.some(({ featureLevel }) => featureLevel > node.highestFeatureLevel) &&
        images.every(({ brokers }) => !brokers.has(brokerId(node.brokerId))),
    );
    for (const node of latecomers) this.#startWith(node, HIGHEST_FEATURE_LEVEL);
    return latecomers.length > 0;
  }

  /** A latecomer that was already connected is not rejected. It stops at the entry with the first feature level. */
  upgradeIfLatecomer(node: SimulatedNode, error: unknown): boolean {
    const isRegistered = this.#options.nodes.some((each) => imageOf(each)?.brokers.has(brokerId(node.brokerId)));
    if (isRegistered || this.#mayBeRaised || !String(error).includes('start a newer version')) return false;
    node.highestFeatureLevel = HIGHEST_FEATURE_LEVEL;
    return true;
  }

  async #run(isWanted: () => boolean): Promise<void> {
    const { nodes, random } = this.#options;
    const client = this.#client();
    const order = random.shuffle([...nodes]);
    const hesitates = random.chance(0.2);
    for (const node of order) {
      if (node.highestFeatureLevel === this.#olderLevel) this.#startWith(node, HIGHEST_FEATURE_LEVEL);
      await client.sleep(random.below(PAUSE_MS_MAX));
      if (random.chance(0.5)) await this.#raiseTooEarly(client, isWanted);
      if (!isWanted()) break;
    }
    if (hesitates && this.#canGoBack && isWanted()) this.#startWith(random.pick(order), this.#olderLevel);
    while (isWanted() && this.#isComplete && !(await this.#raise(client))) {
      await client.sleep(random.below(PAUSE_MS_MAX));
    }
    client.close();
  }

  #startWith(node: SimulatedNode, level: number): void {
    const { log, random } = this.#options;
    log(`broker ${node.brokerId} gets the version that knows feature level ${level}`);
    node.highestFeatureLevel = level;
    // A rollback is abrupt, so that the newer process is gone before the brokers' levels are checked.
    this.#restart(node, level > this.#olderLevel && random.chance(0.5));
  }

  get #canGoBack(): boolean {
    const images = this.#options.nodes.flatMap((node) => imageOf(node) ?? []);
    return !this.#mayBeRaised && isFoundedAt(this.#olderLevel, images);
  }

  get #isComplete(): boolean {
    return this.#options.nodes.every(({ highestFeatureLevel }) => highestFeatureLevel === HIGHEST_FEATURE_LEVEL);
  }

  /** Waits until all brokers are running, so that their versions are the only obstacle. */
  async #raiseTooEarly(client: VirtualClient, isWanted: () => boolean): Promise<void> {
    const { nodes, fail } = this.#options;
    while (isWanted() && !nodes.every(({ state }) => state === 'running')) await client.sleep(NAP_MS);
    // The request is not sent to a controller of the older version.
    const upgraded = nodes.find(({ highestFeatureLevel }) => highestFeatureLevel > this.#olderLevel);
    const metadata = nodes
      .map(({ driver }) => driver?.get(METADATA_GROUP_ID))
      .find((group) => group?.role === 'leader');
    if (upgraded !== undefined) metadata?.transferLeadership(brokerId(upgraded.brokerId)).catch(fail);
    await client.sleep(PAUSE_MS_MAX);
    if (isWanted()) await this.#raise(client);
  }

  async #raise(client: VirtualClient): Promise<boolean> {
    const { nodes, log } = this.#options;
    // A broker that has not registered yet would be locked out.
    if (!nodes.some((node) => imageOf(node)?.brokers.size === nodes.length)) return false;
    if (this.#isComplete) this.#mayBeRaised = true;
    const featureUpdates = [{ feature: 'flotilla.level', maxVersionLevel: HIGHEST_FEATURE_LEVEL, upgradeType: 1 }];
    const request = { featureUpdates, timeoutMs: RAISE_TIMEOUT_MS, validateOnly: false };
    const answer = await client.ask(updateFeaturesApi, 1, request, 2 * RAISE_TIMEOUT_MS);
    const result = answer?.results[0];
    log(`raise the feature level: ${result?.errorCode ?? 'no answer'} ${result?.errorMessage ?? ''}`);
    if (result?.errorCode !== ErrorCode.NONE) {
      client.switchBroker();
      return false;
    }
    this.#raised();
    return true;
  }

  #client(): VirtualClient {
    const { time, random, clients, plan, nodes, tempo, fail } = this.#options;
    return new VirtualClient({
      time,
      network: clients,
      random: random.fork(),
      bootstrap: nodes.map(({ port }) => port),
      requestTimeoutMs: plan.requestTimeoutMs,
      tempo,
      broken: fail,
    });
  }
}
