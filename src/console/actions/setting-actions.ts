/** Changes a topic's config, provided that the dry run still holds. */
import * as v from 'valibot';
import { alterConfigs, type Config, describeConfigs } from '../../client/configs.ts';
import { planRetention, type RetentionPlan } from '../../client/operations/retention-plan.ts';
import { expectSameTopic, topicIdOf } from '../../client/topics.ts';
import { configText } from '../config-texts.ts';
import type { Context } from '../context.ts';
import { countRecords } from '../records/count-records.ts';
import { sum } from '../sum.ts';
import { change, NAME, question } from './action.ts';
import { unreadBy } from './unread-by.ts';

const VALUE = v.nullable(v.pipe(v.string(), v.maxBytes(32_767)));
/** A null value resets the config to the cluster's default. */
const SETTING = v.object({ topic: NAME, name: NAME, value: VALUE });
/** What the dry run has shown. */
const SEEN = v.object({ topicId: NAME, before: VALUE, mayExpire: v.boolean() });

type Setting = v.InferOutput<typeof SETTING>;

export const SETTING_ACTIONS = {
  settings: question(v.object({ topic: NAME }), ({ topic }, { client }) =>
    describeConfigs(client, { kind: 'topic', name: topic }),
  ),

  planSetting: question(SETTING, planSetting),

  changeSetting: change(v.object({ ...SETTING.entries, seen: SEEN }), async ({ seen, ...setting }, context) => {
    const { topic, name, value } = setting;
    await expectSameTopic(context.client, topic, seen.topicId);
    const now = (await planSetting(setting, context)).seen;
    if (now.before !== seen.before)
      throw new Error(`Nothing was changed: ${name} has meanwhile become ${configText(name, now.before)}`);
    if (now.mayExpire && !seen.mayExpire) throw new Error('Nothing was changed, because records would now expire');
    await alterConfigs(context.client, { kind: 'topic', name: topic }, [{ name, value }]);
    return `\`${name}\` of \`${topic}\` is now ${value === null ? 'the cluster default' : configText(name, value)}`;
  }),
};

async function planSetting(setting: Setting, context: Context) {
  const { topic, name, value } = setting;
  const { client } = context;
  const topicId = await topicIdOf(client, topic);
  await alterConfigs(client, { kind: 'topic', name: topic }, [{ name, value }], { validateOnly: true });
  const configs = await describeConfigs(client, { kind: 'topic', name: topic });
  const plan = await planRetention(client, topic, configs, [{ name, value }]);
  const loss = plan === undefined || 'unknown' in plan ? undefined : await lossOf(topic, plan, configs, context);
  const unknownLoss = plan !== undefined && 'unknown' in plan ? plan.unknown : undefined;
  const before = configs.find((each) => each.name === name)?.value ?? null;
  return {
    loss,
    unknownLoss,
    seen: { topicId, before, mayExpire: unknownLoss !== undefined || Boolean(loss?.records) },
  };
}

/** Brokers delete whole segments, which no API exposes. Only a partition that expires entirely is sure to go at once. */
async function lossOf(
  topic: string,
  { expiries, cutMs, isEstimate }: RetentionPlan,
  configs: readonly Config[],
  context: Context,
) {
  const [atOnce, later] = await Promise.all([
    countRecords(
      topic,
      expiries.filter(({ to, end }) => to >= end),
      context,
    ),
    countRecords(
      topic,
      expiries.filter(({ to, end }) => to < end),
      context,
    ),
  ]);
  const records = atOnce.records + later.records;
  const all = expiries.map(({ partition, from, end }) => ({ partition, from, to: end }));
  const config = (wanted: string) => configs.find((each) => each.name === wanted)?.value;
  const hasDelays = config('delayed.delivery.enable') === 'true';
  return {
    cutMs,
    records,
    isExact: atOnce.isExact && later.isExact,
    isEstimate,
    total: await countRecords(topic, records === 0 ? [] : all, context),
    atOnce: hasDelays || isEstimate ? 0 : atOnce.records,
    share: sum(expiries, ({ from, to }) => to - from) / (sum(all, ({ from, to }) => to - from) || 1),
    segmentMs: Number(config('segment.ms')),
    isExported: config('iceberg.enable') === 'true',
    hasDelays,
    unreadBy: unreadBy(topic, expiries, context),
  };
}
