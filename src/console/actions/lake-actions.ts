import * as v from 'valibot';
import { LAKE } from '../../admin-api/lake.ts';
import { runCommand } from '../../client/admin/run-command.ts';
import { alterConfigs } from '../../client/configs.ts';
import { counted, whole } from '../format.ts';
import { LakeWatch } from '../watch/lake-watch.ts';
import { change, NAME } from './action.ts';

export const LAKE_ACTIONS = {
  exportTopic: change(v.object({ topic: NAME, mode: NAME }), async ({ topic, mode }, { client }) => {
    await alterConfigs(client, { kind: 'topic', name: topic }, [
      { name: 'iceberg.enable', value: 'true' },
      { name: 'iceberg.mode', value: mode },
    ]);
    return `\`${topic}\` is being exported`;
  }),

  pauseExport: change(v.object({ topic: NAME, isPaused: v.boolean() }), async ({ topic, isPaused }, { client }) => {
    await alterConfigs(client, { kind: 'topic', name: topic }, [
      { name: 'iceberg.pause', value: isPaused ? 'true' : null },
    ]);
    return `The export of \`${topic}\` ${isPaused ? 'is paused' : 'has resumed'}`;
  }),

  replayRejects: change(v.object({ topic: NAME }), async ({ topic }, context) => {
    const patient = context.client.fork();
    const { replayed, rejects } = await runCommand(patient, LAKE.replay, {}, topic).finally(() => patient.close());
    LakeWatch.of(context).recount(topic);
    return `${counted(replayed, 'record')} of \`${topic}\` added to the table, ${whole(rejects)} still rejected`;
  }),
};
