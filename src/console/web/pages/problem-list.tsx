import { spelled } from '../../format.ts';
import { isAt } from '../../links.ts';
import type { Problem } from '../../watch/problem.ts';
import { Command } from '../parts/command.tsx';
import { Mark, Words } from '../parts/marks.tsx';
import { place } from '../shell/navigation.ts';
import { useShell } from '../shell/use-frame.ts';

export function needYou(count: number): string {
  return count === 0 ? 'Nothing needs you' : `${spelled(count)} ${count === 1 ? 'thing needs' : 'things need'} you`;
}

export function worthWatching(count: number): string {
  return `${spelled(count)} ${count === 1 ? 'thing is' : 'things are'} worth watching`;
}

export function ProblemList({ problems, isFull }: { problems: readonly Problem[]; isFull?: boolean }) {
  const { isReadOnly } = useShell();
  const line = (label: string, text: string) => (
    <p>
      {isFull && <b>{label}. </b>}
      <Words text={text} />.
    </p>
  );
  return (
    <ol class={isFull ? 'todo two' : 'todo'}>
      {problems.map(({ key, level, title, cause, consequence, remedy, buttons, command }) => {
        const offered = buttons.filter(
          ({ changes, href }) => !(changes && isReadOnly) && !isAt(place.value.href, href),
        );
        return (
          <li key={key}>
            <Mark level={level} />
            <div>
              <h3>
                <Words text={title} />
              </h3>
              {line('Cause', cause)}
              {isFull && line('If nothing is done', consequence)}
              {remedy && line('What to do', remedy)}
              {offered.length > 0 && (
                <div class="row">
                  {offered.map(({ text, href }) => (
                    <a key={text} class={href === buttons[0]!.href && level === 'act' ? 'b go' : 'b'} href={href}>
                      {text}
                    </a>
                  ))}
                </div>
              )}
            </div>
            {isFull && command && <Command words={command} />}
          </li>
        );
      })}
    </ol>
  );
}
