/** Cancels or moves an unfinished job that has an id. */
import { useState } from 'preact/hooks';
import { type JobState, type Place, placeName } from '../../../client/operations/jobs/job.ts';
import type { Word } from '../../../std/command-text.ts';
import { inWrittenOrder, printable } from '../../../std/printable.ts';
import type { JobRow } from '../../records/job-row.ts';
import { type AnswerOf, call, useAnswer } from '../api.ts';
import { Command } from '../parts/command.tsx';
import { ChangeButton, Dialog, Effects } from '../parts/dialog.tsx';
import { Refusal, TimeField } from '../parts/form.tsx';
import { Time } from '../parts/marks.tsx';
import { toast } from '../parts/toast.tsx';
import { isTime } from '../time.ts';

type Found = AnswerOf<'unfinishedJob'>;

interface Props {
  place: Place;
  done(): void;
}

const NOT_DUE: readonly JobState[] = ['scheduled', 'retrying'];
const MOVABLE: readonly JobState[] = [...NOT_DUE, 'waiting'];

export function JobIdButtons({ job: { id, state, topic, partition, offset }, done }: { job: JobRow; done(): void }) {
  if (id === null || !(MOVABLE.includes(state) || state === 'running')) return null;
  const props = { place: { topic, partition, offset }, done };
  return (
    <span class="row">
      {NOT_DUE.includes(state) && (
        <ChangeButton class="b" opens={<MoveJob {...props} isNow />}>
          Run now…
        </ChangeButton>
      )}
      {MOVABLE.includes(state) && (
        <ChangeButton class="b" opens={<MoveJob {...props} isNow={false} />}>
          Move…
        </ChangeButton>
      )}
      <ChangeButton class="b risk" opens={<CancelJob {...props} />}>
        Cancel…
      </ChangeButton>
    </span>
  );
}

function CancelJob({ place, done }: Props) {
  const { answer: job, error } = useAnswer('unfinishedJob', place);
  return (
    <Dialog
      isRisky
      title={
        <>
          Cancel job <code>{placeName(place)}</code>?
        </>
      }
      cancel="Keep it"
      confirm="Cancel the job"
      submit={job && (() => call('cancelJob', place).then(toast).finally(done))}
    >
      <Refusal text={error} />
      {job && (
        <>
          <p>
            {job.state === 'running'
              ? 'Its attempt goes on, but gets neither a retry nor a dead letter.'
              : 'No group starts it any more, and its id is free, even if it has a window.'}{' '}
            This cannot be undone.
          </p>
          <Facts {...job} />
          <JobCommand verb="cancel" place={place} job={job} words={[]} />
        </>
      )}
    </Dialog>
  );
}

function MoveJob({ place, isNow, done }: Props & { isNow: boolean }) {
  const { answer: job, error } = useAnswer('unfinishedJob', place);
  const [typedTime, setTime] = useState('');
  const time = typedTime !== '' && isTime(Number(typedTime)) ? Number(typedTime) : undefined;
  const isRunning = job?.state === 'running';
  const isReady = job !== undefined && !isRunning && (isNow || time !== undefined);
  const words = time === undefined ? ['--now'] : ['--run-at', new Date(time).toISOString()];
  return (
    <Dialog
      title={
        <>
          {isNow ? 'Run' : 'Move'} job <code>{placeName(place)}</code>
          {isNow && ' now'}?
        </>
      }
      cancel="Keep it"
      confirm={isNow ? 'Run now' : 'Move the job'}
      submit={isReady ? () => call('moveJob', { job: place, time }).then(toast).finally(done) : undefined}
    >
      <p>
        A new job with the same id, content and priority replaces it. That one has all its attempts, and comes after the
        other jobs of its key.
      </p>
      {job && <Facts {...job} />}
      {!isNow && (
        <div class="fields">
          <TimeField label="New time" value={typedTime} set={setTime} />
        </div>
      )}
      {time !== undefined && time < Date.now() && (
        <p class="partial">That time has passed, so the job is due at once.</p>
      )}
      <Refusal text={isRunning ? 'The job has started, so a replacement would run it a second time' : error} />
      {isReady && <JobCommand verb="replace" place={place} job={job} words={words} />}
    </Dialog>
  );
}

function Facts({ id, state, nextMs, warning }: Found) {
  const due = nextMs !== undefined && { Due: <Time ms={nextMs} precision="seconds" /> };
  return (
    <>
      {warning && <p class="partial">{warning}</p>}
      <Effects of={{ Id: inWrittenOrder(printable(id)), State: state, ...due }} />
    </>
  );
}

function JobCommand({ verb, place, job, words }: { verb: string; place: Place; job: Found; words: readonly Word[] }) {
  const name = [{ operand: place.topic }, { operand: job.id }, ...job.keyWords];
  return <Command words={['jobs', verb, ...name, ...words, '--offset', place.offset, '--execute']} />;
}
