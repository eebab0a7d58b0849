/** An operator who turns the features of the combined topic on and off. */
import { ErrorCode } from '../../../../src/kafka-protocol/error-codes.ts';
import { incrementalAlterConfigsApi } from '../../../../src/kafka-protocol/messages/incremental-alter-configs.ts';
import type { ClusterPlan } from '../cluster-plan.ts';
import type { VirtualClient } from '../virtual-client.ts';
import { COMBINED } from './combined-plan.ts';

const TOPIC = 2;
const SET = 0;

type Configs = Readonly<Record<string, string>>;

interface Feature {
  readonly name: string;
  readonly on: Configs;
  readonly off: Configs;
}

const COMPACTION: Feature = {
  name: 'compaction',
  on: { 'cleanup.policy': 'compact' },
  off: { 'cleanup.policy': 'delete' },
};

export class FeatureSwitch {
  /** How often each change was made, such as `tieringOff`. */
  readonly changes: Record<string, number> = {};
  /** Tiering may have been turned off, which deletes the records that are only in the bucket. */
  mayHaveLeftBucket = false;
  readonly #client: VirtualClient;
  readonly #log: (line: string) => void;
  readonly #features: Feature[] = [COMPACTION];
  readonly #on = new Set<Feature>();
  readonly #tiering: Feature | undefined;
  readonly #export: Feature | undefined;
  readonly #backup: Feature | undefined;

  constructor(client: VirtualClient, { lake, backup, tier }: ClusterPlan, log: (line: string) => void) {
    this.#client = client;
    this.#log = log;
    this.#tiering = tier && {
      name: 'tiering',
      on: { ...tier.topicConfigs, ...COMPACTION.off },
      off: { 'remote.storage.enable': 'false', 'remote.log.delete.on.disable': 'true' },
    };
    this.#export = lake && { name: 'export', on: lake.topicConfigs, off: { 'iceberg.enable': 'false' } };
    this.#backup = backup && { name: 'backup', on: { 'backup.enable': 'true' }, off: { 'backup.enable': 'false' } };
    for (const feature of [this.#tiering, this.#export, this.#backup])
      if (feature !== undefined) this.#features.push(feature);
    if (this.#backup !== undefined) this.#on.add(this.#backup);
  }

  /** Most features are on from the start. */
  async begin(): Promise<void> {
    const { random } = this.#client.options;
    for (const feature of this.#features) {
      if (!this.#on.has(feature) && random.chance(feature === this.#tiering ? 0.3 : 0.8))
        await this.#set(feature, true);
    }
  }

  /** A feature that is off comes back sooner than one that is on is turned off. */
  async switchOne(): Promise<void> {
    const { random } = this.#client.options;
    const feature = random.pick(this.#features);
    const isOn = this.#on.has(feature);
    if (!isOn || random.chance(0.5)) await this.#set(feature, !isOn);
  }

  /** Tables and restored copies are only compared with a topic that is exported and backed up. */
  async end(): Promise<void> {
    for (const feature of [this.#export, this.#backup]) {
      for (let left = 3; left > 0 && feature !== undefined; left--) if (await this.#set(feature, true)) break;
    }
  }

  /** One attempt. A low feature level, or any fault, may keep it from working. */
  async #set(feature: Feature, isOn: boolean): Promise<boolean> {
    if (feature === COMPACTION && isOn && this.#tiering !== undefined && this.#on.has(this.#tiering))
      await this.#set(this.#tiering, false);
    this.mayHaveLeftBucket ||= feature === this.#tiering && !isOn;
    const configs = Object.entries(isOn ? feature.on : feature.off).map(([name, value]) => ({
      name,
      configOperation: SET,
      value,
    }));
    const resources = [{ resourceType: TOPIC, resourceName: COMBINED, configs }];
    const answer = await this.#client.ask(incrementalAlterConfigsApi, 1, { resources, validateOnly: false });
    const change = `${feature.name}${isOn ? 'On' : 'Off'}`;
    const result = answer?.responses[0];
    this.#log(`${COMBINED}: ${change} ${result?.errorMessage ?? result?.errorCode}`);
    if (result?.errorCode !== ErrorCode.NONE) {
      this.#client.switchBroker();
      return false;
    }
    this.changes[change] = (this.changes[change] ?? 0) + 1;
    if (isOn) this.#on.add(feature);
    else this.#on.delete(feature);
    if (isOn && feature === this.#tiering) this.#on.delete(COMPACTION);
    return true;
  }
}
