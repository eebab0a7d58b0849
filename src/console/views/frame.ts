/** A frame is everything a browser shows at one moment: the page's data, and the shell around every page. */
import type { Context, Settings } from '../context.ts';
import { parseLink } from '../links.ts';
import { sentenceOf } from '../sentence-of.ts';
import { Wakeup } from '../wakeup.ts';
import { POLL_MS } from '../watch/poll.ts';
import { isMirroring } from './mirror-view.ts';
import { viewOf } from './views.ts';

export interface Shell extends Settings {
  readonly user: string | undefined;
  /** Shown beside the page names in the navigation. */
  readonly counts: Readonly<Record<string, number | undefined>>;
  readonly isMirroring: boolean;
  readonly outage: { readonly sinceMs: number; readonly retryMs: number; readonly reason: string } | undefined;
  /** When the data was read, if the poll after that is overdue. */
  readonly lateSinceMs: number | undefined;
  /** The data may no longer be true, so pages give no verdicts. */
  readonly isStale: boolean;
  /** Notices about brokers that did not respond. */
  readonly gaps: readonly string[];
}

export interface Frame {
  readonly href: string;
  readonly shell: Shell;
  readonly data?: object | undefined;
  readonly error?: string;
}

/** How long a page load waits for data before the HTML is sent without it. */
const FIRST_FRAME_MS = 120;

export async function* frames(href: string, context: Context): AsyncGenerator<Frame> {
  const wakeup = new Wakeup();
  const leave = context.watch.follow(wakeup.ring);
  const everyMs = viewOf(parseLink(href).page)?.everyMs ?? 2 * POLL_MS;
  try {
    while (!context.signal.aborted) {
      yield* awaitFrame(href, context);
      await wakeup.wait(everyMs, context);
    }
  } finally {
    leave();
  }
}

/** A view that queries brokers itself is slow to fail. Meanwhile, the shell alone tells that they do not respond. */
async function* awaitFrame(href: string, context: Context): AsyncGenerator<Frame> {
  const wakeup = new Wakeup();
  const leave = context.watch.listen(wakeup.ring);
  let frame: Frame | undefined;
  void frameOf(href, context).then((made) => {
    frame = made;
    wakeup.ring();
  });
  try {
    while (frame === undefined && !context.signal.aborted) {
      const shell = shellOf(context);
      if (shell.isStale) yield { href, shell };
      await wakeup.wait(2 * POLL_MS, context);
    }
    if (frame !== undefined) yield frame;
  } finally {
    leave();
  }
}

export async function firstFrame(href: string, context: Context): Promise<Frame> {
  const wakeup = new Wakeup();
  let frame: Frame | undefined;
  async function make(): Promise<void> {
    frame = await frameOf(href, context);
    wakeup.ring();
  }
  const leave = context.watch.follow(make);
  if (context.watch.picture !== undefined) void make();
  await wakeup.wait(FIRST_FRAME_MS, context);
  leave();
  return frame ?? { href, shell: shellOf(context) };
}

async function frameOf(href: string, context: Context): Promise<Frame> {
  const { page, query } = parseLink(href);
  const { picture } = context.watch;
  try {
    const data = picture && (await viewOf(page)?.data({ ...context, ...picture, query }));
    return { href, shell: shellOf(context), data };
  } catch (error) {
    return { href, shell: shellOf(context), error: sentenceOf(error as Error) };
  }
}

function shellOf({ settings, user, watch: { picture, outage, isLate } }: Context): Shell {
  const silent = picture?.look.brokers.filter(({ state }) => state === 'silent') ?? [];
  return {
    ...settings,
    user,
    counts: {
      problems: picture?.problems.filter(({ level }) => level === 'act').length,
      topics: picture?.look.topics.size,
      groups: picture?.history.groups.size,
      brokers: picture?.look.brokers.length,
    },
    isMirroring: picture !== undefined && isMirroring(picture),
    outage: outage && {
      sinceMs: outage.sinceMs,
      retryMs: POLL_MS,
      reason: `${sentenceOf(outage.error)}. Check that the brokers are up, --bootstrap-server, and --command-config for TLS or SASL.`,
    },
    lateSinceMs: isLate ? picture?.look.atMs : undefined,
    isStale: isLate || outage !== undefined || picture === undefined,
    gaps: [
      ...silent.map(({ id }) => `Broker ${id} did not respond: data on its partitions and groups is stale or missing`),
      ...(silent.length === 0 && picture?.look.mayLackGroups
        ? ['A group coordinator may be unavailable, so groups can be stale or missing']
        : []),
    ],
  };
}
