import { describe, expect, it } from 'vitest';
import { SimulatedTime } from '../../../test/simulation/simulated-clock.ts';
import type { CommandAnswer } from '../../admin-api/serve.ts';
import { LongCommands } from './long-commands.ts';

const DONE: CommandAnswer = { kind: 'done', result: { rows: 7 } };
const LATER: CommandAnswer = { kind: 'done', result: { isDone: false } };

describe('LongCommands', () => {
  it('runs a long command once while it is polled, and again for a later request', async () => {
    const time = new SimulatedTime();
    const commands = new LongCommands(time);
    let begun = 0;
    const ask = (): Promise<CommandAnswer> =>
      commands.answer('verify orders', () => {
        begun++;
        return new Promise((resolve) => void time.after(12_000, () => resolve(DONE)));
      });
    const answers: CommandAnswer[] = [];
    for (let i = 0; i < 4; i++) {
      void ask().then((answer) => answers.push(answer));
      await time.runUntilTrue(() => answers.length > i, 10_000);
    }
    expect(answers).toEqual([LATER, LATER, DONE, LATER]);
    expect(begun).toBe(2);
  });

  it('does not forget a running command when the result of an earlier one expires', async () => {
    const time = new SimulatedTime();
    const commands = new LongCommands(time);
    await time.settle(commands.answer('verify', async () => DONE));
    await time.settle(commands.answer('verify', () => new Promise(() => {})));
    await time.runFor(60_000);
    expect(await time.settle(commands.answer('verify', async () => DONE))).toEqual(LATER);
  });
});
