import { MIRROR_SILENT_MS, type MirroredTopic } from '../../admin-api/mirror.ts';
import { type Description, type MetricTable, registerGauge } from '../../broker/metrics/collected-metric.ts';

export const MIRROR_METRICS: MetricTable<() => readonly MirroredTopic[]> = {
  title: 'Mirror',
  register(registry, topics) {
    const gauge = (
      description: Description,
      states: readonly MirroredTopic['state'][],
      read: (topic: MirroredTopic) => number | null,
    ): void =>
      registerGauge(registry, description, () =>
        topics().flatMap((each) => {
          const value = states.includes(each.state) ? read(each) : null;
          return value === null ? [] : [{ labels: { topic: each.topic }, value }];
        }),
      );
    gauge(
      {
        name: 'mirror_lag_records',
        help: "The source's offsets that a mirrored topic lacks. Only the controller has these metrics",
      },
      ['following'],
      ({ lag }) => lag,
    );
    gauge(
      {
        name: 'mirror_lag_seconds',
        help: 'The age of the oldest of them, plus the time since the last report. Absent while the source does not respond',
        watch: 'above 300',
      },
      ['following'],
      ({ lagMs, silentMs }) =>
        lagMs === null && silentMs <= MIRROR_SILENT_MS ? null : ((lagMs ?? 0) + silentMs) / 1000,
    );
    gauge(
      {
        name: 'mirror_stopped',
        help: '1 if the mirror reports a problem with the topic. Absent while no mirror reports',
        watch: '1',
      },
      ['following', 'rejected'],
      ({ problem, silentMs }) => (silentMs > MIRROR_SILENT_MS ? null : Number(problem !== null)),
    );
    gauge(
      { name: 'mirror_late_records', help: "The source's offsets from after a topic's promotion", watch: 'above 0' },
      ['promoted'],
      ({ lag }) => lag,
    );
  },
};
