/** The requests of a start that can be merged, because Kafka's protocol takes a list where a queue has one item. */
import type { ClientRequest } from '../../client/kafka-client.ts';
import type { AnyApi, Api, DecodedResponseOf, EncodableRequestOf } from '../../kafka-protocol/api.ts';
import { createTopicsApi } from '../../kafka-protocol/messages/create-topics.ts';
import { describeConfigsApi } from '../../kafka-protocol/messages/describe-configs.ts';
import { findCoordinatorApi } from '../../kafka-protocol/messages/find-coordinator.ts';
import { incrementalAlterConfigsApi } from '../../kafka-protocol/messages/incremental-alter-configs.ts';
import { metadataApi } from '../../kafka-protocol/messages/metadata.ts';

/** A larger topic would hold the others up, and could exceed the limit on the partitions of a request. */
const PARTITIONS_MAX = 50;

export interface MergeRule<A extends AnyApi = Api> {
  readonly api: A;
  /** The topic or group that the request is about. Undefined if it must be sent alone. */
  subjectOf(body: EncodableRequestOf<A>): string | undefined;
  /** The bodies have different subjects, and are otherwise equal. Without any, it gives what they have in common. */
  merge(first: EncodableRequestOf<A>, bodies: readonly EncodableRequestOf<A>[]): ClientRequest<A>;
  /** The response that a request about this subject would have got alone. */
  partOf(response: DecodedResponseOf<A>, subject: string): DecodedResponseOf<A>;
}

interface Resource {
  readonly resourceType: number;
  readonly resourceName: string;
}

const rule = <A extends AnyApi>(each: MergeRule<A>): MergeRule => each as unknown as MergeRule;
const only = <Item>(items: readonly Item[]): Item | undefined => (items.length === 1 ? items[0] : undefined);
const nameOf = (resource: Resource | undefined): string | undefined =>
  resource && `${resource.resourceType} ${resource.resourceName}`;

export const MERGE_RULES: readonly MergeRule[] = [
  rule({
    api: metadataApi,
    subjectOf: ({ topics }) => (topics?.length === 0 ? '' : (only(topics ?? [])?.name ?? undefined)),
    merge: (first, bodies) => ({
      api: metadataApi,
      body: { ...first, topics: bodies.flatMap(({ topics }) => topics!) },
    }),
    partOf: (response, subject) => ({ ...response, topics: response.topics.filter(({ name }) => name === subject) }),
  }),
  rule({
    api: createTopicsApi,
    subjectOf: ({ topics }) => (topics[0]!.numPartitions <= PARTITIONS_MAX ? only(topics)?.name : undefined),
    merge: (first, bodies) => ({
      api: createTopicsApi,
      body: { ...first, topics: bodies.flatMap(({ topics }) => topics) },
    }),
    partOf: (response, subject) => ({ ...response, topics: response.topics.filter(({ name }) => name === subject) }),
  }),
  rule({
    api: describeConfigsApi,
    subjectOf: ({ resources }) => nameOf(only(resources)),
    merge: (first, bodies) => ({
      api: describeConfigsApi,
      body: { ...first, resources: bodies.flatMap(({ resources }) => resources) },
    }),
    partOf: (response, subject) => ({
      ...response,
      results: response.results.filter((each) => nameOf(each) === subject),
    }),
  }),
  rule({
    api: incrementalAlterConfigsApi,
    subjectOf: ({ resources }) => nameOf(only(resources)),
    merge: (first, bodies) => ({
      api: incrementalAlterConfigsApi,
      body: { ...first, resources: bodies.flatMap(({ resources }) => resources) },
    }),
    partOf: (response, subject) => ({
      ...response,
      responses: response.responses.filter((each) => nameOf(each) === subject),
    }),
  }),
  // The list came with version 4, which every broker with share groups has.
  rule({
    api: findCoordinatorApi,
    subjectOf: ({ key }) => key,
    merge: ({ keyType }, bodies) => ({
      api: findCoordinatorApi,
      body: { keyType, coordinatorKeys: bodies.map(({ key }) => key!) },
    }),
    partOf: (response, subject) => ({ ...response, ...response.coordinators.find(({ key }) => key === subject) }),
  }),
];
