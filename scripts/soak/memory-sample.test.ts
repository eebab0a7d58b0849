import { expect, it } from 'vitest';
import { MemoryMinute, parseMemorySample } from './memory-sample.ts';

const metrics = (resident: number): string => `# HELP flotilla_process_resident_memory_bytes Memory of the process
flotilla_process_resident_memory_bytes ${resident}
flotilla_process_heap_used_bytes 2e7
flotilla_process_external_memory_bytes 150000000
flotilla_process_unaccounted_memory_bytes 60000000
flotilla_memory_pool_used_bytes{pool="tail"} 30000000
flotilla_memory_pool_used_bytes{pool="entries"} 31000000
`;

it('a row shows the lowest and highest memory of a minute, and the breakdown of the last sample', () => {
  const minute = new MemoryMinute(3, 1);
  for (const resident of [3e8, 2.5e8, 4e8, 2.8e8]) minute.add(parseMemorySample(metrics(resident)));
  const numbers = minute.row().trim().split(/\s+/).map(Number);
  expect(numbers).toEqual([3, 1, 250, 400, 280, 20, 150, 61, 60]);
  expect(numbers).toHaveLength(MemoryMinute.header.trim().split(/\s+/).length);
});

it('a broker without the metrics is an error', () => {
  expect(() => parseMemorySample('')).toThrow('process_resident_memory_bytes');
});
