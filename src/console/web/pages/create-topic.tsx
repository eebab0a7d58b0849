import { useState } from 'preact/hooks';
import { DAY_MS, duration, HOUR_MS } from '../../format.ts';
import { call } from '../api.ts';
import { Command } from '../parts/command.tsx';
import { Dialog } from '../parts/dialog.tsx';
import { Choice, Field } from '../parts/form.tsx';
import { toast } from '../parts/toast.tsx';

export const RETENTIONS = [
  ...[HOUR_MS, DAY_MS, 2 * DAY_MS, 7 * DAY_MS, 30 * DAY_MS].map((ms) => [`${ms}`, duration(ms)] as const),
  ['-1', 'Forever'] as const,
];

export function CreateTopic() {
  const [topic, setTopic] = useState('');
  const [partitions, setPartitions] = useState('6');
  const [retentionMs, setRetentionMs] = useState('');
  async function submit(): Promise<void> {
    const done = await call('createTopic', {
      topic,
      partitions: Number(partitions),
      retentionMs: retentionMs || undefined,
    });
    toast(done, () => deleteIfUnused(topic));
  }
  return (
    <Dialog title="Create a topic" confirm="Create" submit={submit}>
      <div class="fields">
        <Field label="Name: letters, digits, dots, - and _" value={topic} set={setTopic} />
        <Field
          label="Partitions: one per parallel consumer. You can add more later, but not remove any"
          type="number"
          value={partitions}
          set={setPartitions}
        />
        <Choice
          label="Retention"
          value={retentionMs}
          set={setRetentionMs}
          of={[['', "The cluster's default"], ...RETENTIONS]}
        />
      </div>
      <Command
        words={[
          'topics',
          'create',
          { operand: topic || 'NAME' },
          '--partitions',
          partitions,
          ...(retentionMs ? ['--config', `retention.ms=${retentionMs}`] : []),
        ]}
      />
    </Dialog>
  );
}

async function deleteIfUnused(topic: string): Promise<string> {
  const { topicId, ends } = await call('planDeletion', { topic });
  return call('deleteTopic', { topic, topicId, ends: ends.map(() => 0) });
}
