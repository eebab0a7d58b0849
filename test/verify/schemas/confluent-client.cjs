// @confluentinc/schemaregistry: REGISTRY (write FORMAT TOPIC SCHEMA | read FORMAT TOPIC VALUE...), with values in hex.
const serde = require('@confluentinc/schemaregistry');
const { create, createFileRegistry } = require('@bufbuild/protobuf');
const { FileDescriptorProtoSchema } = require('@bufbuild/protobuf/wkt');

const [url, action, format, topic, ...rest] = process.argv.slice(2);
const client = serde.SchemaRegistryClient.newClient({ baseURLs: [url] });
const prefix = { AVRO: 'Avro', JSON: 'Json', PROTOBUF: 'Protobuf' }[format];
const value = { writer: 'confluent', cents: 1250 };

async function write() {
  if (format !== 'PROTOBUF') {
    await client.register(`${topic}-value`, { schemaType: format, schema: rest[0] });
    const serializer = new serde[`${prefix}Serializer`](client, serde.SerdeType.VALUE, { useLatestVersion: true });
    return serializer.serialize(topic, value);
  }
  const field = [
    { name: 'writer', jsonName: 'writer', number: 1, type: 9, label: 1 },
    { name: 'cents', jsonName: 'cents', number: 2, type: 5, label: 1 },
  ];
  const file = { name: 'order.proto', package: 'shop', syntax: 'proto3', messageType: [{ name: 'Order', field }] };
  const order = createFileRegistry(create(FileDescriptorProtoSchema, file), () => undefined).getMessage('shop.Order');
  const serializer = new serde.ProtobufSerializer(client, serde.SerdeType.VALUE, { autoRegisterSchemas: true });
  serializer.registry.add(order);
  return serializer.serialize(topic, create(order, value));
}

async function read() {
  const deserializer = new serde[`${prefix}Deserializer`](client, serde.SerdeType.VALUE, {});
  return JSON.stringify(await Promise.all(rest.map((hex) => deserializer.deserialize(topic, Buffer.from(hex, 'hex')))));
}

void (action === 'write' ? write() : read()).then((result) => process.stdout.write(result.toString('hex')));
