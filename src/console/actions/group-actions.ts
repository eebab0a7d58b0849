import * as v from 'valibot';
import { limitsIn, setGroupLimits, setGroupPaused } from '../../client/admin/group-limits.ts';
import { deleteGroup, describeGroup } from '../../client/admin/groups.ts';
import { describeConfigs } from '../../client/configs.ts';
import { resendDeadLetters } from '../../client/operations/dead-letters/resend.ts';
import { PartlyHandledError } from '../../client/operations/jobs/handle-dead-jobs.ts';
import { applyReset, offsetsOf, planReset } from '../../client/operations/reset-plan.ts';
import { nameOf, partitionsOf } from '../../client/topic-partition.ts';
import { counted, listed, MINUTE_MS, whole } from '../format.ts';
import { goneMeanwhile } from '../job-texts.ts';
import { limitTexts } from '../limit-texts.ts';
import { countMoves } from '../records/count-moves.ts';
import { change, INDEX, LETTER_ENDS, NAME, OFFSET, PartialChange, question, TIME } from './action.ts';

const TARGET = v.variant('kind', [
  v.object({ kind: v.picklist(['earliest', 'latest']) }),
  v.object({ kind: v.literal('time'), timeMs: TIME }),
  v.object({ kind: v.literal('offset'), offset: OFFSET }),
]);
const MOVE = v.object({ topic: NAME, partition: INDEX, from: v.nullable(OFFSET), to: OFFSET });
const COMMITTED = v.object({ topic: NAME, partition: INDEX, offset: OFFSET });
/** A dry run on Kafka has no ends. */
const RESEND = v.object({ group: NAME, until: v.optional(LETTER_ENDS), planned: v.optional(OFFSET) });
const AT_LEAST_ONE = 'Enter a whole number from 1 to 2,147,483,647, or nothing for no limit';
const LIMIT = v.pipe(
  v.number(AT_LEAST_ONE),
  v.integer(AT_LEAST_ONE),
  v.minValue(1, AT_LEAST_ONE),
  v.maxValue(2 ** 31 - 1, AT_LEAST_ONE),
);
/** How long to wait for members to stop. Browsers abort a request after five minutes. */
const WAIT_MS = 4 * MINUTE_MS;

export const GROUP_ACTIONS = {
  planReset: question(
    v.object({ group: NAME, topic: v.optional(NAME), partition: v.optional(INDEX), target: TARGET }),
    async ({ group, topic, partition, target }, context) => {
      const { client } = context;
      const partitions =
        topic === undefined
          ? undefined
          : await partitionsOf(client, topic, partition === undefined ? undefined : [partition]);
      const plan = await planReset(client, group, { target, partitions });
      return { ...plan, ...(await countMoves(plan.moves, context)) };
    },
  ),

  applyReset: change(
    v.object({ group: NAME, moves: v.pipe(v.array(MOVE), v.nonEmpty()), waits: v.boolean() }),
    async ({ group, moves, waits }, { client, signal }) => {
      await applyReset(client, { group, moves }, { waitMs: waits ? WAIT_MS : 0, signal });
      const { topic, partition, to } = moves[0]!;
      return moves.length === 1
        ? `\`${group}\` resumes at offset ${whole(to)} in \`${topic}\`, partition ${partition}`
        : `\`${group}\` has new offsets in ${counted(moves.length, 'partition')}`;
    },
  ),

  planResend: question(v.object({ group: NAME }), ({ group }, { client, signal }) =>
    resendDeadLetters(client, group, { isDryRun: true, signal }),
  ),

  resendDeadLetters: change(RESEND, async ({ group, until, planned = 0 }, { client, signal }) => {
    try {
      const { records, topics, skipped } = await resendDeadLetters(client, group, { isDryRun: false, until, signal });
      const to = topics.length === 0 ? '' : `, with copies in ${listed(topics.map((topic) => `\`${topic}\``))}`;
      const rest = skipped === 0 ? '' : `. ${whole(skipped)} could not be sent`;
      const gone = skipped === 0 && records < planned ? `. ${goneMeanwhile(planned - records)}` : '';
      return `Sent ${counted(records, 'dead letter')} of \`${group}\`${to}${rest}${gone}`;
    } catch (error) {
      throw error instanceof PartlyHandledError ? new PartialChange(error.message) : error;
    }
  }),

  pauseGroup: change(v.object({ group: NAME, isPaused: v.boolean() }), async ({ group, isPaused }, { client }) => {
    await setGroupPaused(client, group, isPaused);
    return `Group \`${group}\` ${isPaused ? 'paused' : 'resumed'}`;
  }),

  limitGroup: change(
    v.object({
      group: NAME,
      rateLimit: v.nullish(v.object({ max: LIMIT, perMs: LIMIT })),
      concurrency: v.nullish(LIMIT),
    }),
    async ({ group, ...changes }, { client }) => {
      await setGroupLimits(client, group, changes);
      const limits = limitsIn(await describeConfigs(client, { kind: 'group', name: group }))!;
      return `Group \`${group}\` runs ${limitTexts(limits).join(', and ') || 'without limits'}`;
    },
  ),

  /** `offsets` are those that the page has shown. */
  deleteGroup: change(
    v.object({ group: NAME, offsets: v.array(COMMITTED) }),
    async ({ group, offsets }, { client }) => {
      const seen = new Map(offsets.map((each) => [nameOf(each), each.offset]));
      const now = await offsetsOf(client, group, (await describeGroup(client, group)).type, undefined);
      const moved = now.find((each) => seen.get(nameOf(each)) !== each.offset);
      if (moved !== undefined)
        throw new Error(
          `Group ${group} was kept, because its offset in ${nameOf(moved)} has changed. Open this dialog again`,
        );
      await deleteGroup(client, group);
      return `Group \`${group}\` deleted`;
    },
  ),
};
