import type { BrokerThread } from './broker-thread.ts';
import type { Addresses, FaultHandle, Method, PartitionRecord } from './messages.ts';
import type { Cluster, ClusterOptions, Fault, Read, StoredRecord, Wait } from './testing.d.cts';

/** Starts a cluster in the thread. Its methods need no `this`, so they can be destructured and passed to hooks. */
export async function openCluster(
  thread: BrokerThread,
  method: 'startBroker' | 'startCluster',
  { log, ...options }: ClusterOptions,
): Promise<Cluster> {
  if (log !== undefined && typeof log !== 'function') {
    throw new Error(`${method}: options.log must be a function, such as console.log`);
  }
  const cluster = thread.addCluster(log);
  try {
    const addresses = await thread.call({
      cluster,
      method,
      input: { options: { ...options, log: log !== undefined } },
    });
    return clusterIn(thread, cluster, addresses as Addresses);
  } catch (error) {
    thread.removeCluster(cluster);
    throw error;
  }
}

function clusterIn(thread: BrokerThread, cluster: number, { brokers, registries }: Addresses): Cluster {
  let stopped: Promise<void> | undefined;

  async function call<T>(method: Method, input: object, signal?: AbortSignal): Promise<T> {
    if (stopped !== undefined) throw new Error(`${method}: The cluster was stopped`);
    return (await thread.call({ cluster, method, input }, signal)) as T;
  }

  function wait<T>(method: Method, input: object, given: Wait = {}): Promise<T> {
    const { signal, decode, decodeKey, decodeHeader, ...options } = given as Wait & Read<unknown>;
    return call(method, { ...input, options: typeof given === 'object' ? options : given }, signal);
  }

  async function read<V, K, H>(
    method: Method,
    input: object,
    options: Read<V, K, H> & Wait = {},
  ): Promise<StoredRecord<V, K, H>[]> {
    const records: StoredRecord<V, K, H>[] = [];
    for (const record of await wait<PartitionRecord[]>(method, input, options))
      records.push(await storedRecord(record, options));
    return records;
  }

  async function inject(method: Method, input: object): Promise<Fault> {
    const { fault, hits } = await call<FaultHandle>(method, input);
    const end = async (): Promise<void> => (stopped === undefined ? call('endFault', { fault }) : undefined);
    return {
      get hits() {
        return Atomics.load(hits, 0);
      },
      end,
      [Symbol.asyncDispose]: end,
    };
  }

  function stop(): Promise<void> {
    stopped ??= call<void>('stop', {}).finally(() => thread.removeCluster(cluster));
    return stopped;
  }

  return {
    brokers: [...brokers],
    bootstrapServers: brokers.join(','),
    schemaRegistry: registries[0] ?? '',
    schemaRegistries: [...registries],
    createTopic: (name, topic) => call('createTopic', { name, topic }),
    produce: (topic, records) => call('produce', { topic, records }),
    records: (topic, options) => read('records', { topic }, options),
    waitForRecords: (topic, count, options) => read('waitForRecords', { topic, count }, options),
    waitForGroup: (group, options) => wait('waitForGroup', { group }, options),
    waitForLag: (group, lag, options) => wait('waitForLag', { group, lag }, options),
    leader: (topic, partition) => call('leader', { topic, partition }),
    coordinator: (group) => call('coordinator', { group }),
    kill: (broker) => call('kill', { broker }),
    restart: (broker) => call('restart', { broker }),
    pause: (broker) => inject('pause', { broker }),
    partition: (...sides) => inject('partition', { sides }),
    slowDisk: (broker, flush) => inject('slowDisk', { broker, flush }),
    fullDisk: (broker) => inject('fullDisk', { broker }),
    fail: (match, error) => inject('fail', { match, error }),
    loseAnswer: (match) => inject('loseAnswer', { match }),
    rebalance: (group) => call('rebalance', { group }),
    expireSession: (group, clientId) => call('expireSession', { group, clientId }),
    advanceTime: (by) => call('advanceTime', { by }),
    openConsole: () => call('openConsole', {}),
    stop,
    [Symbol.asyncDispose]: stop,
  };
}

async function storedRecord<V, K, H>(
  { partition, offset, timestamp, key, value, headers }: PartitionRecord,
  { decode = asText<V>, decodeKey = asText<K>, decodeHeader = asText<H> }: Read<V, K, H>,
): Promise<StoredRecord<V, K, H>> {
  const entries: [string, H][] = [];
  for (const header of headers) entries.push([header.key, await decodeHeader(Buffer.from(header.value ?? []))]);
  return {
    partition,
    offset,
    timestamp,
    key: key && (await decodeKey(Buffer.from(key))),
    value: value && (await decode(Buffer.from(value))),
    headers: Object.fromEntries(entries),
  };
}

/** The type is `string` wherever the caller gave no decoder. */
function asText<T>(bytes: Buffer): T {
  return bytes.toString() as T;
}
