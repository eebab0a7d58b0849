/** Reports recompression that fails or lags, and recompression that the next feature level will turn on. */

import { advise, type Finding } from '../../admin-api/finding.ts';
import { LEVEL } from '../../std/feature-level.ts';
import { topicConfigCandidates } from '../config/topic-config.ts';
import type { MetricSources } from '../metrics/metric-sources.ts';
import { named } from './named.ts';

const BEHIND_MS_MAX = 5000;

type Sources = Pick<MetricSources, 'cluster' | 'recompressor' | 'fileValues'>;

export function* recompressionFindings(sources: Sources): Generator<Finding> {
  const { cluster, recompressor } = sources;
  const broker = cluster.brokerId;
  if (cluster.image.featureLevel < LEVEL.recompression) yield* pendingCodecs(sources);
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
      problem: `Batches on broker ${broker} have waited for recompression for more than ${BEHIND_MS_MAX / 1000} seconds`,
      cause:
        "Producers send more than one thread can convert to their topics' compression.type, or commits are stalled",
      consequence: 'Producers are slowed down, and their requests may time out',
      remedy: "Let the producers use the topic's codec, lower the compression level, or set compression.type=producer",
    };
  }
}

function* pendingCodecs({ cluster: { image }, fileValues = new Map() }: Sources): Generator<Finding> {
  const layers = { topicConfigs: new Map(), dynamicBrokerConfigs: image.brokerConfigs, brokerConfig: { fileValues } };
  const inherited = topicConfigCandidates('compression.type', layers)[0]!.value;
  const topics = [...image.topics.values()].flatMap(({ name, isInternal, configs }) => {
    const type = (configs.get('compression.type') ?? inherited).trim();
    return isInternal || type === 'producer' ? [] : `${name} (${type})`;
  });
  if (topics.length === 0) return;
  yield {
    code: 'recompression-pending',
    severity: 'notice',
    problem: `compression.type takes effect at feature level ${LEVEL.recompression} for: ${named(topics.sort())}`,
    cause: "These topics have a codec, and until then their batches keep the producer's compression",
    consequence:
      'After the raise, a consumer that lacks the codec cannot read new records. kafkajs has only gzip built in',
    ...advise(
      'Before the raise, check the consumers of each topic, or run',
      'flotilla configs set --topic TOPIC compression.type=producer',
    ),
  };
}
