import { placeName } from '../../../client/operations/jobs/job.ts';
import type { Word } from '../../../std/command-text.ts';
import { counted, listed, whole } from '../../format.ts';
import { call, type InputOf, useAnswer } from '../api.ts';
import { Command } from '../parts/command.tsx';
import { ChangeButton, Dialog, Effects } from '../parts/dialog.tsx';
import { Refusal } from '../parts/form.tsx';
import { toast } from '../parts/toast.tsx';

type Handling = InputOf<'planDeadJobs'>;

interface Props extends Omit<Handling, 'how'> {
  done(): void;
  /** Follows the verb on the buttons, such as `all`. */
  object?: string;
}

const WORDS = {
  retried: {
    verb: 'Retry',
    effect: 'They run again in this group only, with all their attempts. No record is added.',
  },
  discarded: {
    verb: 'Discard',
    effect: 'They leave the list, and no retry or resend takes them. Their dead letters stay in their topic.',
  },
};

export function DeadJobButtons({ object, ...props }: Props) {
  return (['retried', 'discarded'] as const).map((how) => (
    <ChangeButton key={how} class={how === 'retried' ? 'b' : 'b risk'} opens={<DeadJobsDialog {...props} how={how} />}>
      {WORDS[how].verb}
      {object && ` ${object}`}…
    </ChangeButton>
  ));
}

function DeadJobsDialog({ group, how, selection, done }: Handling & Pick<Props, 'done'>) {
  const { jobs, key, id, reason, reasonLike } = selection;
  const places = jobs?.map(({ topic, partition, offset, round }) => ({ topic, partition, offset, round }));
  const handling = { group, how, selection: { ...selection, jobs: places } };
  const { answer: plan, error } = useAnswer('planDeadJobs', handling);
  const { verb, effect } = WORDS[how];
  const choice: Word[] = [
    ...(jobs?.map((job) => ({ operand: placeName(job) })) ?? []),
    ...(key === undefined ? [] : ['--key', key]),
    ...(id === undefined ? [] : ['--id', id]),
    ...(reason === undefined ? [] : ['--reason', reason]),
    ...(reasonLike === undefined ? [] : ['--reason-like', reasonLike]),
  ];
  return (
    <Dialog
      isRisky={how === 'discarded'}
      title={
        <>
          {verb} dead jobs of <code>{group}</code>?
        </>
      }
      confirm={plan?.jobs ? `${verb} ${counted(plan.jobs, 'job')}` : verb}
      submit={
        plan?.jobs
          ? () =>
              call('handleDeadJobs', { ...handling, until: plan.ends, planned: plan.jobs })
                .then(toast)
                .finally(done)
          : undefined
      }
    >
      <Refusal text={error} />
      {!plan && !error && <p role="status">Reading the dead letters…</p>}
      {plan && (
        <>
          <p>{plan.jobs === 0 ? `There is nothing to ${verb.toLowerCase()}.` : effect}</p>
          <Effects
            of={{
              ...(plan.jobs > 0 && { Jobs: namesOf(plan.examples.map(placeName), plan.jobs) }),
              ...(plan.jobs === 0 &&
                plan.handledBefore > 0 && { 'Already retried, discarded or resent': whole(plan.handledBefore) }),
              ...(plan.rejected > 0 && { [`Cannot be ${how}`]: whole(plan.rejected) }),
            }}
          />
          <Refusal text={plan.problems[0]} />
          <Command
            words={[
              'jobs',
              verb.toLowerCase(),
              { operand: group },
              ...(choice.length > 0 ? choice : ['--all']),
              '--execute',
            ]}
          />
        </>
      )}
    </Dialog>
  );
}

function namesOf(first: readonly string[], count: number): string {
  return count <= 3 ? listed(first) : `${listed(first.slice(0, 2))} and ${whole(count - 2)} more`;
}
