// Node's clients behind the commands of driven-members.ts. Arguments: confluent-js|platformatic BOOTSTRAP
import { createInterface } from 'node:readline';

const [library, bootstrap] = process.argv.slice(2);
const say = (name, ...words) => console.log([name, ...words].join(' '));

async function joinConfluent(name, group, protocol, subscription, instance) {
  const { KafkaJS } = (await import('@confluentinc/kafka-javascript')).default;
  const consumer = new KafkaJS.Kafka({ 'bootstrap.servers': bootstrap, 'client.id': name, log_level: 0 }).consumer({
    'group.id': group,
    'group.protocol': protocol,
    'auto.offset.reset': 'earliest',
    ...(instance && { 'group.instance.id': instance }),
    rebalance_cb({ code }, partitions, { assignmentLost }) {
      const event = code === KafkaJS.ErrorCodes.ERR__ASSIGN_PARTITIONS ? 'assigned' : 'revoked';
      say(
        name,
        assignmentLost() ? 'lost' : event,
        ...partitions.map(({ topic, partition }) => `${topic}-${partition}`),
      );
    },
  });
  await consumer.connect();
  await consumer.subscribe({ topics: [subscription.startsWith('^') ? new RegExp(subscription) : subscription] });
  await consumer.run({ eachMessage: async ({ message }) => say(name, 'record', message.value) });
  return () => consumer.disconnect();
}

async function joinPlatformatic(name, groupId, groupProtocol, topic, groupInstanceId) {
  const { Consumer } = await import('@platformatic/kafka');
  const settings = { clientId: name, bootstrapBrokers: bootstrap.split(','), retries: 100, retryDelay: 300 };
  const consumer = new Consumer({ ...settings, groupId, groupProtocol, ...(groupInstanceId && { groupInstanceId }) });
  // It has no rebalance listener.
  let before = [];
  const report = () => {
    const now = (consumer.assignments ?? []).flatMap((each) => each.partitions.map((at) => `${each.topic}-${at}`));
    const [revoked, assigned] = [
      before.filter((each) => !now.includes(each)),
      now.filter((each) => !before.includes(each)),
    ];
    if (revoked.length > 0) say(name, 'revoked', ...revoked);
    if (assigned.length > 0) say(name, 'assigned', ...assigned);
    before = now;
  };
  const timer = setInterval(report, 5);
  // It repeats requests at a broker that has died or lost some of the partitions, and then ends the stream. With Kafka,
  // a stale epoch ends the stream too. Any other error code fails the test.
  const isCurable = ({ apiId, canRetry, errors = [] }) =>
    (apiId === undefined || canRetry || apiId === 'STALE_MEMBER_EPOCH') && errors.every(isCurable);
  const failed = (error) => {
    if (!isCurable(error)) return say(name, 'error', JSON.stringify(error.errors?.at(-1)?.message ?? error.message));
    console.error(`${name} consumes again after: ${error.message}`);
    consumer.clearMetadata();
    return setTimeout(() => consume().catch(failed), settings.retryDelay);
  };
  const consume = async () => {
    const stream = await consumer.consume({ topics: [topic], mode: 'committed', fallbackMode: 'earliest' });
    stream.on('data', ({ value }) => say(name, 'record', value)).on('error', failed);
  };
  await consume();
  // The end of its last stream would unsubscribe it, and its partitions would move for that reason.
  consumer.topics.track(topic);
  return async () => {
    clearInterval(timer);
    say(name, 'revoked', ...before);
    await consumer.close(true);
  };
}

const members = new Map();
for await (const line of createInterface({ input: process.stdin })) {
  const [command, name, ...rest] = line.split(' ');
  const failed = (error) => say(name, 'error', JSON.stringify(error.message));
  if (command === 'join') {
    members.set(name, (library === 'platformatic' ? joinPlatformatic : joinConfluent)(name, ...rest).catch(failed));
  } else {
    const left = members.get(name).then((leave) => leave?.());
    left.catch(failed).then(() => say(name, 'left'));
  }
}
process.exit();
