import { useEffect, useState } from 'preact/hooks';
import { counted, recordsText } from '../../format.ts';
import { groupLink } from '../../links.ts';
import { type AnswerOf, call } from '../api.ts';
import { Refusal } from '../parts/form.tsx';
import { Mark } from '../parts/marks.tsx';
import { toast } from '../parts/toast.tsx';
import { navigate } from '../shell/navigation.ts';

interface Props {
  plan: AnswerOf<'planReset'>;
  isRunning: boolean;
  /** The offsets are not moving, so the plan will still be valid when the members stop. */
  canWait: boolean;
  setBusy(isBusy: boolean): void;
  done(): void;
}

/** The button that applies a dry run. Brokers accept an offset reset only while the group has no members. */
export function ApplyReset({
  plan: { group, moves, members, skipped, repeated, isExact, isShareGroup, scheduledSkipped = 0 },
  isRunning,
  canWait,
  setBusy,
  done,
}: Props) {
  const [{ request, waits, error }, setState] = useState<{
    request?: AbortController;
    waits?: boolean;
    error?: string;
  }>({});
  useEffect(() => {
    setBusy(request !== undefined);
    return () => {
      setBusy(false);
      if (waits) request?.abort();
    };
  }, [request]);

  async function apply(): Promise<void> {
    const started = new AbortController();
    setState({ request: started, waits: isRunning });
    try {
      toast(`${await call('applyReset', { group, moves, waits: isRunning }, started.signal)}, once its members run`);
      done();
      navigate(groupLink(group));
    } catch (failure) {
      if (!started.signal.aborted) setState({ error: (failure as Error).message });
    }
  }

  if (waits) {
    return (
      <>
        <p role="status">
          <Mark level="watch" />
          <b>Now stop the application. Start it again when this page has changed.</b> The offset moves as soon as all
          members are gone; one that is killed counts until its session ends, often 45 s. Keep this page open: it waits
          for 4 min.
        </p>
        <div class="row">
          <button type="button" class="b" onClick={() => setState({})}>
            Stop waiting
          </button>
        </div>
      </>
    );
  }
  const effects = [
    skipped > 0 && `Skip ${recordsText({ records: skipped, isExact })}`,
    repeated > 0 && `${skipped > 0 ? 'read' : 'Read'} ${recordsText({ records: repeated, isExact })} again`,
  ];
  const obstacle =
    !isShareGroup && moves.every(({ from, to }) => from === to)
      ? 'The group is already there'
      : isRunning && !canWait && 'Stop its members first. This page notices when they are gone';
  return (
    <>
      {scheduledSkipped > 0 && (
        <p>
          <Mark level="watch" />
          <b>The group will skip up to {counted(scheduledSkipped, 'scheduled job')}.</b>
        </p>
      )}
      {isRunning && (
        <p>
          <Mark level="watch" />
          <b>{members === 0 ? 'Members are' : counted(members, 'member is', 'members are')} connected.</b>{' '}
          {isShareGroup ? 'They' : 'Their next commit would undo the reset, so they'} have to stop for a moment.
        </p>
      )}
      <div class="row">
        <button type="button" class="b go" disabled={obstacle !== false || request !== undefined} onClick={apply}>
          {(!isShareGroup && effects.filter(Boolean).join(' and ')) || 'Set the offsets'}
          {isRunning && canWait && ' when they stop'}
        </button>
        <span class="sub">{obstacle}</span>
      </div>
      <Refusal text={error} />
    </>
  );
}
