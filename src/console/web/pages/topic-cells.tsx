import { duration } from '../../format.ts';
import type { SlowestReader } from '../../views/topics-view.ts';
import type { Retention } from '../../watch/storage.ts';
import { Mark, Name } from '../parts/marks.tsx';
import { behind } from './group-table.tsx';

export function keptFor(retention: Retention | undefined): string | undefined {
  return typeof retention === 'number' ? duration(retention) : retention;
}

export function readersCell({ reader }: { readonly reader: SlowestReader | undefined }) {
  if (reader === undefined) return <span class="calm">None</span>;
  if (reader.keepsUp) return <span class="calm">{reader.hasMembers ? 'Keeping up' : 'None running'}</span>;
  return (
    <span class="gauge">
      <Name text={reader.group} />
      {reader.isStuck || reader.isDying || reader.isFailing ? (
        <span class="act-t">
          <Mark level="act" />
          {reader.isStuck ? 'stuck' : `jobs are ${reader.isDying ? 'dying' : 'failing'}`}
        </span>
      ) : (
        behind(reader.behindMs)
      )}
    </span>
  );
}
