import { useEffect, useState } from 'preact/hooks';
import { sizeText } from '../../../std/size-text.ts';
import { counted } from '../../format.ts';
import type { RecordRow } from '../../records/record-row.ts';
import type { Span } from '../../records/search-records.ts';
import { type InputOf, stream } from '../api.ts';
import { IfFiltersApplied } from '../parts/applied-filters.tsx';
import { Dialog, dialog } from '../parts/dialog.tsx';
import { Check, Choice } from '../parts/form.tsx';
import { toast } from '../parts/toast.tsx';
import { saveFile } from '../save-file.ts';

interface Props {
  search: Omit<InputOf<'export'>, 'only' | 'withUncommitted'>;
  rows: readonly RecordRow[];
  isLive?: boolean;
}

/** The browser holds the file until it is complete, so that a partial export is never saved. */
const BYTES_MAX = 500e6;

export function ExportButton(props: Props) {
  return props.rows.length === 0 ? null : (
    <IfFiltersApplied>
      <button type="button" class="l" onClick={() => dialog.set(<ExportDialog {...props} />)}>
        Export…
      </button>
    </IfFiltersApplied>
  );
}

function ExportDialog({ search, rows, isLive }: Props) {
  const [scope, setScope] = useState(isLive ? 'listed' : 'all');
  const [withUncommitted, setWithUncommitted] = useState(false);
  const [progress, setProgress] = useState<string>();
  const [abort] = useState(() => new AbortController());
  useEffect(() => () => abort.abort(), []);
  async function submit(): Promise<void> {
    const input = { ...search, withUncommitted, only: scope === 'all' ? undefined : spansOf(rows) };
    const request = new AbortController();
    abort.signal.addEventListener('abort', () => request.abort());
    try {
      toast(await download(input, request.signal, setProgress));
    } catch (error) {
      throw new Error(`Nothing was saved. ${(error as Error).message}`);
    } finally {
      request.abort();
      setProgress(undefined);
    }
  }
  return (
    <Dialog
      title={
        <>
          Export from <code>{search.topic}</code>
        </>
      }
      confirm="Save as JSON lines"
      submit={progress === undefined ? submit : undefined}
    >
      <p>
        Each line has a whole record with its key, headers and timestamp.{' '}
        <code class="nw">flotilla produce --input json</code> writes such a file to any topic.
      </p>
      <div class="fields">
        <Choice
          label="Records"
          value={scope}
          set={setScope}
          of={[
            ['all', 'All that match, listed or not'],
            ['listed', `Only the ${counted(rows.length, 'record')} in the list`],
          ]}
        />
        <Check
          label="Include records of aborted and open transactions"
          isOn={withUncommitted}
          set={setWithUncommitted}
        />
        {progress && <p role="status">{progress}</p>}
      </div>
    </Dialog>
  );
}

async function download(input: InputOf<'export'>, signal: AbortSignal, show: (text: string) => void): Promise<string> {
  const parts: Blob[] = [];
  let bytes = 0;
  show('Reading');
  for await (const { lines, records, uncommitted, share, isComplete } of stream('export', input, signal)) {
    parts.push(new Blob([lines]));
    bytes += parts.at(-1)!.size;
    if (bytes > BYTES_MAX)
      throw new Error(
        `The file would exceed ${sizeText(BYTES_MAX)}. Narrow the search, or use flotilla consume --json`,
      );
    const found = `${counted(records, 'record')} (${sizeText(bytes)})`;
    show(`Read ${Math.floor(100 * share)} %: ${found}`);
    if (!isComplete) continue;
    saveFile(`${input.topic}.jsonl`, new Blob(parts));
    return `Exported ${found}${uncommitted > 0 ? `, without ${counted(uncommitted, 'uncommitted record')}` : ''}`;
  }
  throw new Error('The console closed the stream');
}

/** A list has every match between its first and last row of a partition. */
function spansOf(rows: readonly RecordRow[]): Span[] {
  const sorted = rows.toSorted((a, b) => a.offset - b.offset);
  return [...Map.groupBy(sorted, ({ partition }) => partition)].map(([partition, some]) => ({
    partition,
    from: some[0]!.offset,
    to: some.at(-1)!.offset + 1,
  }));
}
