import type { Canary } from './canaries.ts';

const SHARED = 'src/queue/connections/shared-values.ts';

/** The connections that the queues and workers of a process share, and the calls that use them. */
export const CONNECTION_CANARIES: readonly Canary[] = [
  {
    name: 'shared-connections-closed-early',
    bug: 'The first queue that closes takes the shared connections with it',
    harness: 'story',
    story: 'queuesOfOneProcess',
    file: SHARED,
    find: ' || entry.holders.size > 0',
    replace: '',
  },
  {
    name: 'shared-connections-left-open',
    bug: 'The last queue that closes leaves the shared connections open',
    harness: 'story',
    story: 'queuesOfOneProcess',
    file: SHARED,
    find: 'entry.value.close();',
    replace: '',
  },
  {
    name: 'offline-jobs-uncounted',
    bug: 'The counts of a queue leave out an offline partition',
    harness: 'story',
    story: 'countsOfOfflinePartition',
    file: 'src/queue/groups/count-jobs.ts',
    find: 'if (offline === undefined) return positions;',
    replace: 'return positions.filter(({ isOffline }) => !isOffline);',
  },
  {
    name: 'defaults-after-stale-configs',
    bug: "A worker replaces an operator's group configs that its broker has not applied yet",
    harness: 'story',
    story: 'workerKeepsGroupConfigs',
    file: 'src/client/configs.ts',
    find: 'client.askController(describeRequest(',
    replace: 'client.ask(describeRequest(',
  },
  {
    name: 'two-ids-for-one-name',
    bug: 'A share group assigns a deleted topic together with, or instead of, its successor',
    harness: 'story',
    story: 'recreatedQueue',
    file: 'src/modules/groups/share/share-groups.ts',
    find: ' && this.#hasRecreatedTopic(groupId))',
    replace: ' && false)',
  },
  {
    name: 'recreated-topic-reuses-epochs',
    bug: "A recreated topic has its predecessor's leader epochs, so a running consumer skips its first records",
    harness: 'story',
    story: 'recreatedQueue',
    file: 'src/broker/cluster/partition-registry.ts',
    find: 'this.#deletedEpochs.of(topic.name)',
    replace: 'undefined',
  },
];
