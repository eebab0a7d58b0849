/** Who leads what: a column for each partition, a row for each broker, wrapped into bands. */
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { whole } from '../../format.ts';
import type { Role } from '../../views/cluster-view.ts';
import type { DataOf } from '../../views/views.ts';
import { Pennant } from '../parts/marks.tsx';

type Data = DataOf<'cluster'>;

interface Cell {
  readonly topic: string;
  readonly partition: number;
  readonly roles: string;
}

const ROW = 17;
const LABELS = 16;
const PENNANTS = 48;
const LETTER = 6;
const BANDS_MAX = 5;
const COLUMN_WIDTHS = [24, 16, 12, 9];
const NARROW_COLUMN = 5;

/** Each role's label, and the tops and height of the boxes that draw it. */
const ROLES: Readonly<Record<Role, { word: string; tops: readonly number[]; height: number }>> = {
  L: { word: 'leads', tops: [2], height: 13 },
  f: { word: 'follows', tops: [6], height: 5 },
  c: { word: 'is syncing', tops: [2, 6, 10, 14], height: 2 },
  d: { word: 'is offline', tops: [4.5], height: 8 },
  n: { word: 'is the new leader', tops: [2], height: 13 },
  x: { word: 'has no leader', tops: [6], height: 5 },
};

const troubleOf = ({ roles }: Cell): number => (/[Ln]/.test(roles) ? Number(/[cd]/.test(roles)) : 2);

export function LeaderMap({ topics, brokers }: { topics: Readonly<Data['topics']>; brokers: Data['brokers'] }) {
  const element = useRef<HTMLDivElement>(null);
  const [room, setRoom] = useState(0);
  const [pointed, point] = useState(-1);
  useLayoutEffect(() => {
    const observer = new ResizeObserver(([entry]) => setRoom(entry!.contentRect.width - PENNANTS));
    observer.observe(element.current!);
    return () => observer.disconnect();
  }, []);

  const all = topics.flatMap(({ name, roles }) =>
    roles.map((each, partition) => ({ topic: name, partition, roles: each })),
  );
  const widest = COLUMN_WIDTHS.find((each) => all.length * each <= room) ?? COLUMN_WIDTHS.at(-1)!;
  const width = all.length * widest <= 3 * room ? widest : NARROW_COLUMN;
  const perBand = Math.max(1, Math.floor(room / width));
  const isCut = all.length > BANDS_MAX * perBand;
  const cells = isCut ? all.toSorted((a, b) => troubleOf(b) - troubleOf(a)).slice(0, BANDS_MAX * perBand) : all;
  const starts = cells.flatMap((_, i) => (i % perBand === 0 ? i : []));
  const told = cells[pointed] ? tell(cells[pointed], brokers) : 'Point at a partition, or use the arrow keys';

  function move(event: KeyboardEvent): void {
    const step = { ArrowLeft: -1, ArrowRight: 1, ArrowUp: -perBand, ArrowDown: perBand }[event.key];
    if (step === undefined) return;
    event.preventDefault();
    point((before) => Math.max(0, Math.min(cells.length - 1, before + step)));
  }

  return (
    <>
      <div
        class="raft"
        ref={element}
        role="slider"
        tabIndex={0}
        aria-label="Partitions"
        aria-valuenow={pointed + 1}
        aria-valuemax={cells.length}
        aria-valuetext={told}
        onKeyDown={move}
      >
        {starts.map((start) => (
          <Band
            key={start}
            cells={cells.slice(start, start + perBand)}
            brokers={brokers}
            width={width}
            room={room}
            pointed={pointed - start}
            point={(column) => point(start + column)}
          />
        ))}
      </div>
      <div class="legend">
        {Object.entries(ROLES).map(([role, { word }]) => (
          <span key={role}>
            <i class={role} />
            {word}
          </span>
        ))}
        {isCut && (
          <strong>
            {whole(cells.length)} of {whole(all.length)} partitions, those in trouble first
          </strong>
        )}
        <output>{told}</output>
      </div>
    </>
  );
}

interface BandProps {
  cells: readonly Cell[];
  brokers: Data['brokers'];
  /** `width` is for one column, and `room` for the whole band. */
  width: number;
  room: number;
  pointed: number;
  point(column: number): void;
}

function Band({ cells, brokers, width, room, pointed, point }: BandProps) {
  const box = (x: number, y: number, across: number, down: number): string =>
    `M${x} ${LABELS + y}h${across}v${down}h${-across}z`;
  const paths: Record<string, string> = {
    rows: brokers.map((_, row) => (row % 2 === 0 ? box(0, row * ROW, room, ROW) : '')).join(''),
    pointed: pointed in cells ? box(pointed * width, 0, width, brokers.length * ROW) : '',
  };
  for (const [column, { roles }] of cells.entries()) {
    for (const [row, role] of [...roles].entries()) {
      if (role === ' ') continue;
      const { tops, height } = ROLES[role as Role];
      // Outlines are drawn on half pixels, to stay sharp.
      const inset = role === 'd' ? 1.5 : 1;
      paths[role] =
        (paths[role] ?? '') +
        tops.map((top) => box(column * width + inset, row * ROW + top, width - 2 * inset, height)).join('');
    }
  }
  const firsts = cells.flatMap(({ topic }, column) =>
    cells[column - 1]?.topic === topic ? [] : { topic, x: column * width },
  );
  const follow = ({ offsetX }: PointerEvent): void => point(Math.min(cells.length - 1, Math.floor(offsetX / width)));
  return (
    <div class="band">
      <div>
        {brokers.map(({ id, isGone }) => (
          <Pennant key={id} id={id} state={isGone ? 'dim' : undefined} />
        ))}
      </div>
      <svg aria-hidden="true" height={LABELS + brokers.length * ROW} onPointerMove={follow} onPointerDown={follow}>
        {Object.entries(paths).map(([role, d]) => (
          <path key={role} class={role} d={d} />
        ))}
        {firsts.map(({ topic, x }, i) => {
          const letters = Math.floor(((firsts[i + 1]?.x ?? room) - x) / LETTER) - 1;
          const label = topic.length <= letters ? topic : letters > 5 && `${topic.slice(0, letters - 1)}…`;
          return (
            label && (
              <text key={x} x={x + 1} y={LABELS - 4}>
                {label}
              </text>
            )
          );
        })}
      </svg>
    </div>
  );
}

function tell({ topic, partition, roles }: Cell, brokers: Data['brokers']): string {
  const parts = [...roles].flatMap((role, row) =>
    role === ' ' ? [] : `${brokers[row]!.id} ${ROLES[role as Role].word}`,
  );
  return `${topic}, partition ${partition}: broker ${parts.join(', ')}`;
}
