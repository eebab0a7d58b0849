import { useState } from 'preact/hooks';
import { counted, listed, readersText, recordsText } from '../../format.ts';
import { type AnswerOf, call, useAnswer } from '../api.ts';
import { DeleteDialog } from '../parts/delete-dialog.tsx';
import { Effects } from '../parts/dialog.tsx';
import { Check, Refusal } from '../parts/form.tsx';

export function DeleteTopic({ topic, running }: { topic: string; running: readonly string[] }) {
  const [failures, setFailures] = useState(0);
  const [takesLater, setTakesLater] = useState(false);
  const { answer: plan, error } = useAnswer('planDeletion', { topic }, failures);
  function run({ topicId, ends }: AnswerOf<'planDeletion'>): Promise<string> {
    const deleting = call('deleteTopic', { topic, topicId, ends: takesLater ? undefined : ends });
    deleting.catch(() => setFailures(failures + 1));
    return deleting;
  }
  return (
    <DeleteDialog name={topic} confirm="Delete topic and records" after="/topics" run={plan && (() => run(plan))}>
      <Refusal text={error} />
      {error === undefined && (
        <Effects
          of={{
            Deleted: plan ? countText(plan) : 'counting',
            'Groups that have not read them': plan && readersText(plan.unreadBy),
            'Groups that read it now': listed(running) || 'none',
          }}
        />
      )}
      {failures > 0 && (
        <div class="fields">
          <Check label="Also delete the records that arrive after this count" isOn={takesLater} set={setTakesLater} />
        </div>
      )}
    </DeleteDialog>
  );
}

function countText({ count, ends }: AnswerOf<'planDeletion'>): string {
  const offline = ends.filter((end) => end === null).length;
  if (offline === 0) return recordsText(count);
  return `an unknown number of records, because ${counted(offline, 'partition is', 'partitions are')} offline`;
}
