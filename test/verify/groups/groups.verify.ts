/**
 * KIP-848 with unchanged clients and default timeouts. The same programs meet the same faults on Flotilla and on Apache
 * Kafka. `LIBRARIES=java,franz-go` selects some.
 */
import { Kafka, logLevel } from 'kafkajs';
import { describe, expect, onTestFailed, onTestFinished, test } from 'vitest';
import { DrivenMembers } from '../../support/clients/driven-members.ts';
import { installedLibraries } from '../install-programs.ts';
import { KillableCluster, PATIENTLY } from '../killable-cluster.ts';
import { KillableKafka } from './killable-kafka.ts';
import { GROUP_LIBRARIES } from './libraries.ts';

const LIBRARIES = installedLibraries('members', GROUP_LIBRARIES);
const PARTITIONS = 6;
/** It has no regexes, and a static member leaves for good when it is closed. */
const isPlain = (library: string): boolean => library === 'platformatic';

type Brokers = Pick<KillableCluster, 'bootstrap' | 'createTopics' | 'crash'>;

/** The consumers of one library in a group and a topic of their own. */
class Application {
  readonly library: string;
  readonly topic: string;
  readonly members: DrivenMembers;
  readonly #brokers: Brokers;
  readonly #written: string[] = [];

  constructor(brokers: Brokers, library: string, purpose: string) {
    this.library = library;
    this.topic = `${purpose}-${library}`;
    this.#brokers = brokers;
    const members = new DrivenMembers(`members-${library}`, [brokers.bootstrap]);
    this.members = members;
    const lines = (): string[] =>
      members.events.map((each) => `${Math.round(each.atMs)} ${each.member} ${each.kind} ${each.partitions}`);
    onTestFailed(() => console.error([library, ...lines(), ...members.problems, members.log].join('\n')));
    onTestFinished(() => members.signal('SIGKILL'));
  }

  join(name: string, protocol = 'consumer', subscription = this.topic, ...instance: string[]): void {
    this.members.send('join', name, this.topic, protocol, subscription, ...instance);
  }

  async leave(name: string): Promise<void> {
    this.members.send('leave', name);
    await expect.poll(() => this.members.left.has(name), { ...PATIENTLY, message: this.library }).toBe(true);
  }

  /** Waits until the members have equal shares and have read a new record from every partition. */
  async untilShared(...names: string[]): Promise<void> {
    const options = { ...PATIENTLY, message: this.library };
    const shares = (): number[] => names.map((name) => this.members.partitionsOf(name).length);
    await expect.poll(shares, options).toEqual(names.map(() => PARTITIONS / names.length));
    await this.#write();
    await expect
      .poll(() => this.#written.filter((value) => !this.members.records.includes(value)), options)
      .toEqual([]);
  }

  async #write(): Promise<void> {
    const brokers = this.#brokers.bootstrap.split(',');
    const retry = { retries: 100, maxRetryTime: 1000 };
    const producer = new Kafka({ brokers, logLevel: logLevel.NOTHING, retry }).producer();
    const messages = Array.from({ length: PARTITIONS }, (_, partition) => ({
      partition,
      value: `${this.#written.length + partition}`,
    }));
    await producer.connect();
    await producer.send({ topic: this.topic, messages }).finally(() => producer.disconnect());
    this.#written.push(...messages.map(({ value }) => value));
  }

  /** The partitions that were taken from a member since `from` events. */
  takenFrom(name: string, from: number): string[] {
    const taken = this.members.events.slice(from).filter(({ member, kind }) => member === name && kind !== 'assigned');
    return taken.flatMap(({ partitions }) => partitions).sort();
  }
}

describe.each([
  ['Flotilla', () => new KillableCluster()],
  ['Kafka', () => new KillableKafka()],
])('%s', (system, create: () => Brokers) => {
  const brokers = create();
  const prepare = async (purpose: string): Promise<Application[]> => {
    await brokers.createTopics(PARTITIONS, ...LIBRARIES.map((library) => `${purpose}-${library}`));
    return LIBRARIES.map((library) => new Application(brokers, library, purpose));
  };
  /** Every library runs to its end, so that one failure does not hide another. */
  const each = async (all: Application[], run: (application: Application) => Promise<void>): Promise<void> => {
    const failed = (await Promise.allSettled(all.map(run))).flatMap((end) => ('reason' in end ? `${end.reason}` : []));
    expect(failed).toEqual([]);
    expect(all.flatMap(({ library, members }) => members.problems.map((what) => `${library}: ${what}`))).toEqual([]);
    const losses = all.filter(({ members }) => members.events.some(({ kind }) => kind === 'lost'));
    expect(losses.map(({ library }) => library)).toEqual([]);
  };

  test('members join by name, by regex and as static members, and only the partitions that move are revoked', async () => {
    await each(await prepare('joins'), async (application) => {
      const { library, topic, members } = application;
      application.join('a');
      await application.untilShared('a');
      application.join('b', 'consumer', isPlain(library) ? topic : `^${topic.slice(0, -1)}.`);
      await application.untilShared('a', 'b');
      expect(application.takenFrom('a', 0), library).toEqual(members.partitionsOf('b'));
      application.join('c', 'consumer', topic, 'instance');
      await application.untilShared('a', 'b', 'c');
      if (isPlain(library)) return;
      // franz-go leaves without its instance id, which only Flotilla accepts.
      if (library === 'franz-go' && system === 'Kafka') return;
      const [owned, from] = [members.partitionsOf('c'), members.events.length];
      await application.leave('c');
      application.join('d', 'consumer', topic, 'instance');
      await application.untilShared('a', 'b', 'd');
      expect(members.partitionsOf('d'), library).toEqual(owned);
      expect(new Set(members.events.slice(from).map(({ member }) => member)), library).toEqual(new Set(['c', 'd']));
      await application.leave('a');
      await application.untilShared('b', 'd');
    });
  });

  test('a group changes to the consumer protocol and back, one member at a time', async () => {
    await each(await prepare('moves'), async (application) => {
      // Kafka rejects every OffsetFetch that it sends as a classic member of a converted group.
      if (application.library === 'platformatic' && system === 'Kafka') return;
      application.join('a', 'classic');
      await application.untilShared('a');
      application.join('b');
      await application.untilShared('a', 'b');
      await application.leave('a');
      await application.untilShared('b');
      application.join('c', 'classic');
      await application.untilShared('b', 'c');
      await application.leave('b');
      await application.untilShared('c');
      application.join('d', 'classic');
      await application.untilShared('c', 'd');
      // As a classic member, it keeps its partitions while it rejoins, although it says that it has none.
      if (application.library === 'platformatic') application.members.problems.length = 0;
    });
  });

  test('no assignment changes while each broker is killed, and then all', async ({ annotate }) => {
    const all = await prepare('kills');
    for (const application of all) for (const name of ['a', 'b']) application.join(name);
    const untilConsumed = (): Promise<void> => each(all, (application) => application.untilShared('a', 'b'));
    await untilConsumed();
    const counts = (): object =>
      Object.fromEntries(all.map(({ library, members }) => [library, members.events.length]));
    const before = counts();
    for (const id of [1, 2, 3]) await brokers.crash([id], untilConsumed);
    await brokers.crash([1, 2, 3]);
    await untilConsumed();
    expect(counts()).toEqual(before);
    for (const application of all) application.join('c');
    await each(all, (application) => application.untilShared('a', 'b', 'c'));
    for (const { library, members } of all) {
      await annotate(`${library}: ${members.records.length - new Set(members.records).size} records were read twice`);
    }
  });
});
