import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { assignRange } from './assign-range.ts';
import { assignUniform } from './assign-uniform.ts';

const FILE =
  process.env.ASSIGNMENTS ?? new URL('../../../../../test/golden/assignors/assignments.jsonl', import.meta.url);

test("the assignors compute what Kafka's own classes do", () => {
  const lines = readFileSync(FILE, 'utf8').trim().split('\n');
  expect(lines.length).toBeGreaterThan(300);
  for (const line of lines) {
    const { assignor, members, before, after } = JSON.parse(line);
    const shared = new Map<string, number[]>(members.map(([, topics]: [unknown, number[]]) => [`${topics}`, topics]));
    const owners: Int32Array[] = before.map((topic: number[]) => Int32Array.from(topic));
    (assignor === 'range' ? assignRange : assignUniform)({
      members: members.map(([instanceId, topics]: [string, number[]]) => ({
        instanceId,
        topics: shared.get(`${topics}`),
      })),
      owners,
    });
    expect(
      owners.map((topic) => [...topic]),
      line,
    ).toEqual(after);
  }
});
