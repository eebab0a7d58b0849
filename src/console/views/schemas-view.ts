import { listSubjects, type SubjectSummary } from '../../client/schemas/list-subjects.ts';
import { isRegistryOff, registryOf } from '../../client/schemas/registry-of.ts';
import { entryOf } from '../../std/entry-of.ts';
import { topicOfSubject } from '../../std/schema-source.ts';
import type { ClusterWatch } from '../watch/cluster-watch.ts';
import { LatestAnswer } from '../watch/latest-answer.ts';
import type { ViewContext } from './view.ts';

/** The list carries the text of every subject, so a long one is read less often. */
const AGE_MS_PER_SUBJECT = 10;

/** Brokers write the dead letters, so such a topic is no example for a schema. */
const DEAD_LETTER_PREFIX = 'dlq.';

const answers = new WeakMap<ClusterWatch, LatestAnswer<SubjectSummary[]>>();

export async function schemasView(context: ViewContext) {
  const { client, watch, look } = context;
  const latest = entryOf(answers, watch, () => new LatestAnswer<SubjectSummary[]>());
  const read = (): Promise<SubjectSummary[]> => listSubjects(registryOf(client));
  await latest.renew(context, (latest.answer?.length ?? 0) * AGE_MS_PER_SUBJECT, read);
  const isOff = isRegistryOff(latest.error);
  if (latest.error !== undefined && !isOff) throw latest.error;
  const subjects = isOff ? [] : (latest.answer ?? (await read()));
  return {
    isOff,
    someTopic: [...look.topics.keys()].find((name) => !name.startsWith(DEAD_LETTER_PREFIX)) ?? 'orders',
    subjects: subjects.map(({ subject: name, ...rest }) => {
      const topic = topicOfSubject(name);
      return { ...rest, name, topic: look.topics.has(topic) ? topic : undefined };
    }),
  };
}
