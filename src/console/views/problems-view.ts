import { isComplete } from '../watch/poll.ts';
import type { ViewContext } from './view.ts';

export function problemsView({ look, problems, journal }: ViewContext) {
  const hasDoctor = look.findings !== undefined;
  return { atMs: look.atMs, hasDoctor, isComplete: isComplete(look), problems, solved: journal.solved };
}
