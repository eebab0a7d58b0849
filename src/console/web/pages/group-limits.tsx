/** Pauses a share group, and shows and edits its limits. */
import { useState } from 'preact/hooks';
import type { GroupLimits } from '../../../client/admin/group-limits.ts';
import { PERIODS, periodText } from '../../limit-texts.ts';
import { call } from '../api.ts';
import { Command } from '../parts/command.tsx';
import { ChangeButton, Dialog } from '../parts/dialog.tsx';
import { Choice, Field } from '../parts/form.tsx';
import { toast } from '../parts/toast.tsx';

interface Props {
  group: string;
  limits: GroupLimits;
  isPaused: boolean;
}

export function LimitButtons(props: Props) {
  const { isPaused } = props;
  return (
    <>
      <ChangeButton class={isPaused ? 'b go' : 'b'} opens={<PauseDialog {...props} />}>
        {isPaused ? 'Resume…' : 'Pause…'}
      </ChangeButton>
      <ChangeButton class="b" opens={<LimitsDialog {...props} />}>
        Limits…
      </ChangeButton>
    </>
  );
}

export function PauseDialog({ group, isPaused }: Omit<Props, 'limits'>) {
  async function submit(): Promise<void> {
    const done = await call('pauseGroup', { group, isPaused: !isPaused });
    toast(done, () => call('pauseGroup', { group, isPaused }));
  }
  return (
    <Dialog
      title={isPaused ? 'Resume the group?' : 'Pause the group?'}
      confirm={isPaused ? 'Resume' : 'Pause'}
      submit={submit}
    >
      <p>
        {isPaused
          ? 'Its workers start the waiting jobs at once, within its limits.'
          : 'No worker starts another job until the group is resumed. Running jobs go on, and jobs can still be added.'}
      </p>
      <Command words={['groups', isPaused ? 'resume' : 'pause', { operand: group }]} />
    </Dialog>
  );
}

function LimitsDialog({ group, limits }: Props) {
  const knownPerMs = limits.rateLimit?.perMs ?? 1000;
  const [max, setMax] = useState(`${limits.rateLimit?.max ?? ''}`);
  const [perMs, setPerMs] = useState(`${knownPerMs}`);
  const [concurrency, setConcurrency] = useState(`${limits.concurrency ?? ''}`);
  const periods = [...new Set([...PERIODS.keys(), knownPerMs])].sort((some, other) => some - other);
  // Only what was edited is sent, because someone else may have changed the rest.
  const editsRate = max !== `${limits.rateLimit?.max ?? ''}` || (max !== '' && Number(perMs) !== knownPerMs);
  const editsConcurrency = concurrency !== `${limits.concurrency ?? ''}`;
  const save = (all: GroupLimits): Promise<string> =>
    call('limitGroup', {
      group,
      ...(editsRate && { rateLimit: all.rateLimit }),
      ...(editsConcurrency && { concurrency: all.concurrency }),
    });
  async function submit(): Promise<void> {
    const rateLimit = max === '' ? null : { max: Number(max), perMs: Number(perMs) };
    toast(await save({ rateLimit, concurrency: concurrency === '' ? null : Number(concurrency) }), () => save(limits));
  }
  const configs = [
    ...(editsRate ? [`share.rate.limit.records=${max || 0}`, `share.rate.limit.interval.ms=${perMs}`] : []),
    ...(editsConcurrency ? [`share.max.record.locks=${concurrency || 0}`] : []),
  ];
  return (
    <Dialog title="Limit the group" confirm="Save" submit={configs.length > 0 ? submit : undefined}>
      <p>
        These apply to all its workers together. A worker that starts with the option <code>rateLimit</code> or{' '}
        <code>groupConcurrency</code> sets its own value again.
      </p>
      <div class="fields halves">
        <Field label="Jobs that may start" type="number" placeholder="No limit" value={max} set={setMax} />
        <Choice label="Per" value={perMs} set={setPerMs} of={periods.map((ms) => [`${ms}`, periodText(ms)] as const)} />
        <Field
          label="Jobs that may run at once"
          type="number"
          placeholder="No limit"
          value={concurrency}
          set={setConcurrency}
        />
      </div>
      {configs.length > 0 && <Command words={['configs', 'set', ...configs, '--group', group]} />}
    </Dialog>
  );
}
