import type { ViewContext } from './view.ts';

export function problemsView({ look, problems, journal }: ViewContext) {
  const hasDoctor = look.findings !== undefined;
  return { atMs: look.atMs, hasDoctor, problems, solved: journal.solved };
}
