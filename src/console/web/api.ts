/** The browser's API client, typed from the server's ACTIONS and STREAMS. */
import { useEffect, useMemo, useState } from 'preact/hooks';
import type { ACTIONS } from '../actions/actions.ts';
import type { STREAMS } from '../actions/streams.ts';

type Actions = typeof ACTIONS;
type Streams = typeof STREAMS;
export type InputOf<Name extends keyof (Actions & Streams)> = Parameters<(Actions & Streams)[Name]['run']>[0];
export type AnswerOf<Name extends keyof Actions> = Awaited<ReturnType<Actions[Name]['run']>>;
export type ItemOf<Name extends keyof Streams> =
  ReturnType<Streams[Name]['run']> extends AsyncIterable<infer Item> ? Item : never;

function unreachable(): never {
  throw new Error('The console is unreachable');
}

/** Rejects with the server's error message. */
export async function post(path: string, input: object, signal: AbortSignal | null = null): Promise<Response> {
  const request = { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify(input) };
  const response = await fetch(`/api/${path}`, { ...request, signal }).catch(unreachable);
  // The session has ended, so a reload shows the login form.
  if (response.status === 401) location.reload();
  if (!response.ok) throw new Error(await response.text());
  return response;
}

export async function call<Name extends keyof Actions>(
  name: Name,
  input: InputOf<Name>,
  signal?: AbortSignal,
): Promise<AnswerOf<Name>> {
  return (await post(name, input, signal)).json();
}

export async function* stream<Name extends keyof Streams>(
  name: Name,
  input: InputOf<Name>,
  signal: AbortSignal,
): AsyncGenerator<ItemOf<Name>> {
  const reader = (await post(`stream/${name}`, input, signal)).body!.pipeThrough(new TextDecoderStream()).getReader();
  for (let rest = ''; ;) {
    const { value } = await reader.read().catch(unreachable);
    if (value === undefined) return;
    const lines = (rest + value).split('\n');
    rest = lines.pop()!;
    for (const line of lines) {
      signal.throwIfAborted();
      const { item, error } = JSON.parse(line) as { item: ItemOf<Name>; error?: string };
      if (error !== undefined) throw new Error(error);
      yield item;
    }
  }
}

/** Calls the action whenever `input` or `version` changes. Never returns the response to an earlier input. */
export function useAnswer<Name extends keyof Actions>(
  name: Name,
  input: InputOf<Name> | undefined,
  version?: unknown,
): { answer?: AnswerOf<Name>; error?: string } {
  const question = JSON.stringify(input);
  const [state, setState] = useState<{ asking: object; answer?: AnswerOf<Name>; error?: string }>();
  const asking = useMemo(
    () => ({ abort: new AbortController(), isBusy: false, answered: [] as unknown[] }),
    [question],
  );
  useEffect(() => () => asking.abort.abort(), [asking]);
  useEffect(() => {
    // A new version waits for the request in flight. Otherwise none would ever complete on a slow cluster.
    if (input === undefined || asking.isBusy || asking.answered.includes(version)) return;
    asking.isBusy = true;
    const settle = (outcome: object): void => {
      Object.assign(asking, { isBusy: false, answered: [version] });
      if (!asking.abort.signal.aborted) setState({ asking, ...outcome });
    };
    call(name, input, asking.abort.signal).then(
      (answer) => settle({ answer }),
      ({ message }: Error) => settle({ error: message }),
    );
  });
  return state?.asking === asking ? state : {};
}
