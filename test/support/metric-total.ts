import type { ClusterLayout } from './cluster-layout.ts';

/** The sum of a metric over these brokers and all its labels. Rejects if none has it. */
export async function metricTotal(cluster: ClusterLayout, name: string, ids = cluster.ids): Promise<number> {
  const text = (await Promise.all(ids.map((id) => cluster.metrics(id)))).join('\n');
  const samples = [...text.matchAll(new RegExp(`^flotilla_${name}(?:\\{.*\\})? (\\S+)$`, 'gm'))];
  if (samples.length === 0) throw new Error(`No broker has the metric ${name}`);
  return samples.reduce((sum, [, value]) => sum + Number(value), 0);
}
