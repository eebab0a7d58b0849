/**
 * The consumers of one group. They come and go, crash, resubscribe, and change between the two protocols in both
 * directions. Once they are left alone, every subscribed partition must have exactly one of them as its owner.
 */
import type { MetadataImage } from '../../../src/broker/cluster/metadata/metadata-image.ts';
import { SeededRandom } from '../../../src/std/seeded-random.ts';
import { VirtualClient, type VirtualClientOptions } from '../cluster/virtual-client.ts';
import { Violation } from '../raft-oracle.ts';
import type { GroupOracle } from './group-oracle.ts';
import { ModelClassicConsumer } from './model-classic-consumer.ts';
import { ModelConsumer, type Subscription } from './model-consumer.ts';
import type { Ending, MemberStage, ModelMember } from './model-member.ts';
import { keyOf, OwnershipLedger } from './ownership-ledger.ts';

export const FLEET_GROUP = 'fleet';
const MEMBERS_MAX = 5;
const MISCHIEF = 0.03;

export interface FleetTimes {
  readonly sessionTimeoutMs: number;
  readonly heartbeatIntervalMs: number;
  readonly assignmentIntervalMs: number;
}

export interface FleetOptions extends FleetTimes, Pick<MemberStage, 'toleratedCodes' | 'mayExpireOffsets' | 'log'> {
  readonly seed: number;
  readonly client: Omit<VirtualClientOptions, 'random'>;
  readonly oracle: GroupOracle;
  /** Topics that are never deleted. */
  readonly topics: readonly string[];
  readonly regexes: readonly string[];
  image(): MetadataImage | undefined;
}

/** The broker properties that a fleet needs. */
export function fleetProperties(times: FleetTimes): Record<string, string> {
  return {
    'group.consumer.min.session.timeout.ms': '100',
    'group.consumer.min.heartbeat.interval.ms': '10',
    'group.consumer.session.timeout.ms': `${times.sessionTimeoutMs}`,
    'group.consumer.heartbeat.interval.ms': `${times.heartbeatIntervalMs}`,
    'group.consumer.assignment.interval.ms': `${times.assignmentIntervalMs}`,
  };
}

export class ConsumerFleet {
  readonly ledger: OwnershipLedger;
  readonly members: ModelMember[] = [];
  readonly #options: FleetOptions;
  readonly #random: SeededRandom;
  readonly #stage: MemberStage;
  readonly #isCooperative: boolean;
  readonly #stopping: Promise<void>[] = [];
  #created = 0;
  #isChurning = false;

  constructor(options: FleetOptions) {
    this.#options = options;
    this.#random = new SeededRandom(options.seed);
    this.#isCooperative = this.#random.chance(0.5);
    const fail = (what: string): void => options.client.broken(new Violation(what));
    this.ledger = new OwnershipLedger(fail);
    options.oracle.onCommit = (commit) => commit.groupId === FLEET_GROUP && this.ledger.applied(commit);
    this.#stage = {
      ...options,
      group: FLEET_GROUP,
      ledger: this.ledger,
      rebalanceTimeoutMs: options.sessionTimeoutMs,
      mischief: () => (this.#isChurning ? MISCHIEF : 0),
      fail,
    };
  }

  addConsumer(subscription = this.#drawSubscription(), instanceId: string | null = null): ModelConsumer {
    return this.#add(
      new ModelConsumer(this.#stage, this.#client(), `consumer-${this.#created}`, instanceId, subscription),
    );
  }

  addClassic(): ModelClassicConsumer {
    const options = { topics: this.#options.topics, isCooperative: this.#isCooperative };
    return this.#add(new ModelClassicConsumer(this.#stage, this.#client(), `classic-${this.#created}`, options));
  }

  remove(member: ModelMember, ending: Ending = 'leave'): Promise<void> {
    this.#options.log(`${member.name}: ${ending}`);
    this.members.splice(this.members.indexOf(member), 1);
    const stopped = member.stop(ending);
    this.#stopping.push(stopped);
    return stopped;
  }

  /** Changes the group at random until {@link calmDown}. */
  churn(): void {
    const random = this.#random;
    const { client, heartbeatIntervalMs } = this.#options;
    const mixes = random.chance(0.6);
    let prefersClassic = mixes && random.chance(0.5);
    const add = (): unknown => {
      if (prefersClassic) return this.addClassic();
      return this.addConsumer(undefined, random.chance(0.3) ? `instance-${this.#created}` : null);
    };
    const act = (): void => {
      if (!this.#isChurning) return;
      const isNew = (member: ModelMember): boolean => member instanceof ModelClassicConsumer === prefersClassic;
      if (mixes && this.members.length > 1 && this.members.every(isNew) && random.chance(0.5))
        prefersClassic = !prefersClassic;
      if (this.members.length < random.between(2, MEMBERS_MAX)) add();
      else this.#disturb(this.members.find((member) => !isNew(member)) ?? random.pick(this.members), prefersClassic);
      client.time.after(random.next() * 4 * heartbeatIntervalMs * client.tempo.scale, act);
    };
    this.#isChurning = true;
    add();
    act();
  }

  #disturb(member: ModelMember, prefersClassic: boolean): void {
    const random = this.#random;
    if (member instanceof ModelConsumer && random.chance(0.3)) return member.subscribe(this.#drawSubscription());
    const stopped = this.remove(member, random.chance(0.1) ? 'crash' : 'leave');
    if (!(member instanceof ModelConsumer) || member.instanceId === null || prefersClassic) return;
    void stopped.then(() => {
      if (!this.#isChurning) return;
      this.addConsumer(undefined, member.instanceId).mayFindInstanceHeld =
        !member.hasLeft || member.mayFindInstanceHeld;
    });
  }

  calmDown(): void {
    this.#isChurning = false;
  }

  /** Undefined if each subscribed partition has one owner that subscribes to it, and no consumer owns another. */
  problem(): string | undefined {
    const owners = new Map<string, ModelMember>();
    for (const member of this.members) {
      for (const key of member.partitions) {
        if (owners.has(key)) return `${key} has two owners`;
        owners.set(key, member);
      }
    }
    for (const { name, topicId, partitions, isInternal } of this.#options.image()?.topics.values() ?? []) {
      if (isInternal || !this.members.some((member) => member.subscribesTo(name))) continue;
      for (const { partition } of partitions) {
        if (!owners.get(keyOf(topicId, partition))?.subscribesTo(name))
          return `${name}-${partition} has no subscriber as its owner`;
        owners.delete(keyOf(topicId, partition));
      }
    }
    return owners.size === 0 ? undefined : `${[...owners.keys()]} should have been revoked`;
  }

  async stop(): Promise<void> {
    this.calmDown();
    for (const member of [...this.members]) void this.remove(member);
    await Promise.all(this.#stopping);
  }

  addCoverage(coverage: Record<string, number>): void {
    coverage['consumers.tenures'] = this.ledger.tenures;
    coverage['consumers.commits'] = this.ledger.commits;
    coverage['consumers.upgrades'] = this.#options.oracle.upgrades;
    coverage['consumers.downgrades'] = this.#options.oracle.downgrades;
  }

  #drawSubscription(): Subscription {
    const random = this.#random;
    const { topics, regexes } = this.#options;
    const regex = random.chance(0.4) ? random.pick(regexes) : '';
    const names = random.chance(0.6) && regex === '' ? topics : topics.filter(() => random.chance(0.5));
    return { names, regex, assignor: random.pick([null, null, 'uniform', 'range']) };
  }

  #client(): VirtualClient {
    return new VirtualClient({ ...this.#options.client, random: this.#random.fork() });
  }

  #add<Member extends ModelMember>(member: Member): Member {
    this.#created++;
    this.#options.log(`${member.name} starts`);
    this.members.push(member);
    return member.start(this.#options.client.broken);
  }
}
