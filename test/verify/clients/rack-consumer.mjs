/** Prints the partition and value of each record. Arguments: BOOTSTRAP TOPIC RACK */
import { Consumer, stringDeserializers } from '@platformatic/kafka';

const [bootstrap, topic, clientRack] = process.argv.slice(2);
const consumer = new Consumer({
  bootstrapBrokers: bootstrap.split(','),
  clientId: 'rack-consumer',
  clientRack,
  groupId: topic,
  deserializers: stringDeserializers,
  maxWaitTime: 500,
});
for await (const { partition, value } of await consumer.consume({
  topics: [topic],
  mode: 'earliest',
  autocommit: false,
})) {
  console.log(partition, value);
}
