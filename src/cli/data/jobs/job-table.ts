/** Jobs as a table and as JSON. */
import { bufferOf, textOf } from '../../../client/bytes-as-text.ts';
import { type Job, placeName, type StateWithList } from '../../../client/operations/jobs/job.ts';
import { type Column, table } from '../../terminal.ts';
import { localTime, readable } from '../record-line.ts';

const NAME_LENGTH_MAX = 40;

export const timeText = (timeMs: number | null): string =>
  timeMs === null ? '-' : localTime(timeMs).slice(0, -'.000'.length);

const ATTEMPTS: Column<Job> = { title: 'ATTEMPTS', align: 'right', text: ({ attempts }) => `${attempts ?? '-'}` };
const REASON: Column<Job> = { title: 'REASON', text: ({ reason }) => reason ?? '-' };
const COLUMNS: Readonly<Record<StateWithList, readonly Column<Job>[]>> = {
  running: [
    { ...ATTEMPTS, title: 'ATTEMPT' },
    { title: 'STARTED', text: ({ sinceMs }) => timeText(sinceMs) },
    { title: 'MEMBER', text: ({ memberId }) => memberId ?? '-' },
  ],
  retrying: [ATTEMPTS, { title: 'NEXT ATTEMPT', text: ({ nextMs }) => timeText(nextMs) }, REASON],
  scheduled: [{ title: 'DUE', text: ({ nextMs }) => timeText(nextMs) }],
  dead: [ATTEMPTS, { title: 'DIED', text: ({ sinceMs }) => timeText(sinceMs) }, REASON],
};

/** The id and the key have columns only if some job has one. */
export function jobTable(state: StateWithList, jobs: readonly Job[]): string {
  const names = (['id', 'key'] as const)
    .filter((name) => jobs.some(({ content }) => content?.[name]))
    .map((name): Column<Job> => ({ title: name.toUpperCase(), text: ({ content }) => shortText(content?.[name]) }));
  return table([{ title: 'JOB', text: placeName }, ...names, ...COLUMNS[state]], jobs);
}

/** An id or a key that is not text is in Base64, as in `flotilla consume --json`. */
type JobJson = Omit<Job, 'content'> & Partial<Record<'id' | 'key' | 'idBase64' | 'keyBase64', string | null>>;

export function jobJson({ content, ...job }: Job): JobJson {
  const members = (['id', 'key'] as const).map((name) => {
    const bytes = content?.[name] ?? null;
    const text = bytes && textOf(bytes);
    return text === undefined ? [`${name}Base64`, bufferOf(bytes!).toString('base64')] : [name, text];
  });
  return { ...job, ...Object.fromEntries(members) };
}

function shortText(bytes: Uint8Array | null | undefined): string {
  const characters = bytes ? [...readable(bytes)] : ['-'];
  return characters.length > NAME_LENGTH_MAX
    ? `${characters.slice(0, NAME_LENGTH_MAX - 1).join('')}…`
    : characters.join('');
}
