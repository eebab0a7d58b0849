import { readersText, recordsText } from '../../format.ts';
import { type AnswerOf, call, useAnswer } from '../api.ts';
import { Command } from '../parts/command.tsx';
import { DeleteDialog } from '../parts/delete-dialog.tsx';
import { Dialog, Effects } from '../parts/dialog.tsx';
import { Refusal } from '../parts/form.tsx';

type Plan = AnswerOf<'planEmpty'>;

export function EmptyTopic({ topic }: { topic: string }) {
  const { answer: plan, error } = useAnswer('planEmpty', { topic });
  if (plan?.spans.length === 0) {
    return (
      <Dialog
        title={
          <>
            <code>{topic}</code> is already empty
          </>
        }
        cancel="Close"
      >
        <p>It has no records to delete.</p>
      </Dialog>
    );
  }
  if (plan?.policy === 'compact') {
    return (
      <Dialog
        title={
          <>
            <code>{topic}</code> cannot be emptied while it is only compacted
          </>
        }
        cancel="Close"
      >
        <p>
          To delete one key, write a tombstone. To delete all records, first allow deletion with this command. Retention
          then applies to the topic too, so set the policy back afterwards.
        </p>
        <div class="fields">
          <Command words={['topics', 'alter', { operand: topic }, 'cleanup.policy=compact,delete']} />
        </div>
      </Dialog>
    );
  }
  return (
    <DeleteDialog
      name={topic}
      verb="Empty"
      confirm={`Delete ${plan ? recordsText(plan.count) : 'its records'}`}
      run={plan && (() => call('emptyTopic', { topic, topicId: plan.topicId, spans: plan.spans }))}
    >
      <Refusal text={error} />
      {error === undefined && (
        <Effects
          of={{
            Deleted: plan ? recordsText(plan.count) : 'counting',
            'Groups that have not read them': plan && readersText(plan.unreadBy),
            Kept: 'configs, committed offsets, and records written from now on',
          }}
        />
      )}
      <div class="fields">
        {plan &&
          warningsOf(plan).map((text) => (
            <p key={text} class="partial">
              {text}
            </p>
          ))}
        <p class="note">
          The records become unreadable at once, and leave the disks a segment at a time.
          {plan?.isTiered && ' That includes those in tiered storage, whose objects are deleted later.'}
          {plan?.unexported !== undefined && ' The Iceberg table keeps its rows.'} A backup keeps its copies for
          backup.keep.deleted.ms.
        </p>
        <Command words={['topics', 'trim', { operand: topic }, '--all']} />
      </div>
    </DeleteDialog>
  );
}

function warningsOf({ unexported = 0, hasOpenTransaction, policy }: Plan): string[] {
  return [
    unexported > 0 &&
      `The Iceberg table will lack ${recordsText({ records: unexported, isExact: false })} that it has not received yet.`,
    hasOpenTransaction && 'A transaction is open. If it commits, consumers will get only a part of it.',
    policy?.includes('compact') && 'No tombstones are written, so consumers keep the keys that they have read.',
    policy === undefined && 'You may not see its configs, so it could be compacted, tiered or exported.',
  ].filter((text) => typeof text === 'string');
}
