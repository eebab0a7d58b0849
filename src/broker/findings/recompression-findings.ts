/** Reports recompression that fails, lags or may stop kafkajs, or that the next feature level will turn on. */

import { advise, type Finding } from '../../admin-api/finding.ts';
import { topicConfigCandidates } from '../config/topic-config.ts';
import type { MetricSources } from '../metrics/metric-sources.ts';
import { named } from './named.ts';

const BEHIND_MS_MAX = 5000;

type Sources = Pick<MetricSources, 'cluster' | 'recompressor' | 'fileValues'> & Partial<Pick<MetricSources, 'gateway'>>;

export function* recompressionFindings(sources: Sources): Generator<Finding> {
  const { cluster, recompressor } = sources;
  const broker = cluster.brokerId;
  yield* codecsThatKafkajsLacks(sources);
  const failure = recompressor?.recentFailure;
  if (failure !== undefined) {
    yield {
      code: 'recompression-fails',
      broker,
      severity: 'critical',
      problem: `The recompression thread of broker ${broker} failed in the last minute`,
      cause: failure,
      consequence: 'A batch with which it fails twice is rejected, and its producer retries',
      ...advise(
        'If it continues, turn recompression off',
        'flotilla configs set --topic TOPIC compression.type=producer',
      ),
    };
  }
  if ((recompressor?.behindMs ?? 0) > BEHIND_MS_MAX) {
    yield {
      code: 'recompression-behind',
      broker,
      severity: 'warning',
      problem: `Batches on broker ${broker} have waited for validation or recompression for more than ${BEHIND_MS_MAX / 1000} seconds`,
      cause:
        "Producers send more than one thread can validate or convert to their topics' compression.type, or commits are stalled",
      consequence: 'Producers are slowed down, and their requests may time out',
      remedy:
        "Let the producers use the topic's codec, lower the compression level, or set compression.type=producer. If no topic has a codec, add brokers",
    };
  }
}

/** Those of the topics whose `compression.type` is none of `harmless`, each with that type. */
function withCodecs(
  { cluster: { image }, fileValues = new Map() }: Sources,
  names: Iterable<string>,
  harmless: readonly string[],
): string[] {
  const layers = { topicConfigs: new Map(), dynamicBrokerConfigs: image.brokerConfigs, brokerConfig: { fileValues } };
  const inherited = topicConfigCandidates('compression.type', layers)[0]!.value;
  return [...names].flatMap((name) => {
    const topic = image.topics.get(name);
    const type = (topic?.configs.get('compression.type') ?? inherited).trim();
    return topic === undefined || topic.isInternal || harmless.includes(type) ? [] : `${name} (${type})`;
  });
}

function* codecsThatKafkajsLacks(sources: Sources): Generator<Finding> {
  const fetched = sources.gateway?.fetchedTopics.recent ?? [];
  const topics = withCodecs(sources, fetched, ['producer', 'uncompressed', 'gzip']);
  if (topics.length === 0) return;
  yield {
    code: 'kafkajs-codec',
    severity: 'notice',
    problem: `In the last hour, kafkajs read topics whose codec it does not have built in: ${named(topics.sort())}`,
    cause: 'The compression.type of these topics converts every new batch, and kafkajs has only gzip',
    consequence: 'A consumer that has not registered the codec stops with KafkaJSNotImplemented, and does not restart',
    remedy:
      'Make sure that each consumer registers the codec in CompressionCodecs. Stored batches keep it if you change compression.type',
  };
}
