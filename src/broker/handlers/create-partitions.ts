/** CreatePartitions (37). Responds once every live broker has applied it and each new partition has a leader. */
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { createPartitionsApi } from '../../kafka-protocol/messages/create-partitions.ts';
import type { Outcome } from '../cluster/controller/change-outcomes.ts';
import { type AnyHandler, defineHandler } from '../network/dispatch.ts';
import { TOPIC } from '../security/rights.ts';
import type { HandlerServices } from './handler-services.ts';
import { holdBackFor, mutationPayer } from './mutation-payer.ts';

const STRICT_QUOTA_FROM_VERSION = 3;

export function createPartitionsHandler({ cluster, audit, refuseGrowth }: HandlerServices): AnyHandler {
  return defineHandler({
    api: createPartitionsApi,
    access: [TOPIC.alter],
    async handle(request, context) {
      const { validateOnly, timeoutMs } = request;
      const refusals = new Map<string, Outcome>();
      const seen = new Set<string>();
      const forbidden: Outcome = { errorCode: TOPIC.alter.errorCode, errorMessage: 'Authorization failed.' };
      for (const { name } of request.topics) {
        if (!context.isAllowed(TOPIC.alter, name)) {
          refusals.set(name, forbidden);
          seen.add(name);
          continue;
        }
        if (seen.has(name)) {
          refusals.set(name, {
            errorCode: ErrorCode.INVALID_REQUEST,
            errorMessage: 'The topic is named more than once in this request',
          });
        }
        seen.add(name);
        if (cluster.image.topics.get(name)?.isInternal) {
          refusals.set(name, {
            errorCode: ErrorCode.INVALID_TOPIC_EXCEPTION,
            errorMessage: 'The partition count of an internal topic cannot be changed',
          });
        }
      }
      const guarded = request.topics.filter(({ name }) => !refusals.has(name) && !request.isForced);
      await Promise.all(
        guarded.map(async ({ name, count }) => {
          const topic = cluster.image.topics.get(name);
          if (topic === undefined || count <= topic.partitions.length) return;
          const errorMessage = await refuseGrowth?.(topic, count, validateOnly);
          if (errorMessage !== undefined) refusals.set(name, { errorCode: ErrorCode.POLICY_VIOLATION, errorMessage });
        }),
      );
      const accepted = request.topics
        .filter(({ name }) => !refusals.has(name))
        .map(({ name, count, assignments }) => ({
          name,
          count,
          assignments: assignments?.map(({ brokerIds }) => brokerIds) ?? null,
        }));
      const payer = mutationPayer(context, STRICT_QUOTA_FROM_VERSION);
      const outcomes: ReadonlyMap<string, Outcome> = new Map(
        accepted.length === 0
          ? []
          : (await cluster.createPartitions(accepted, { validateOnly, timeoutMs, asker: context.asker, payer })).map(
              (outcome) => [outcome.name, outcome],
            ),
      );
      holdBackFor(context, outcomes.values());
      const grown = accepted.filter(({ name }) => outcomes.get(name)?.errorCode === ErrorCode.NONE);
      if (grown.length > 0 && !validateOnly) {
        audit.changed(context, 'topics', { partitions: grown.map(({ name, count }) => `${name}: ${count}`) });
      }
      const results = [...seen].map((name) => {
        const { errorCode, errorMessage } = (refusals.get(name) ?? outcomes.get(name))!;
        return { name, errorCode, errorMessage };
      });
      return { throttleTimeMs: 0, results };
    },
  });
}
