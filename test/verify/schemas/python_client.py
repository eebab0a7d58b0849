"""confluent-kafka with its serializers: BROKERS REGISTRY (write FORMAT TOPIC SCHEMA | read FORMAT TOPIC COUNT)."""
import json
import sys

from confluent_kafka import Consumer, Producer
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, descriptor_pool, message_factory

brokers, url, action, kind, topic, argument = sys.argv[1:]
registry = SchemaRegistryClient({"url": url})
context = SerializationContext(topic, MessageField.VALUE)

file = descriptor_pb2.FileDescriptorProto(name="order.proto", package="shop", syntax="proto3")
message = file.message_type.add(name="Order")
message.field.add(name="writer", number=1, type=9, label=1)
message.field.add(name="cents", number=2, type=5, label=1)
Order = message_factory.GetMessageClass(descriptor_pool.Default().AddSerializedFile(file.SerializeToString()).message_types_by_name["Order"])

if action == "write":
    value = {"writer": "python", "cents": 1250}
    if kind == "PROTOBUF":
        data = ProtobufSerializer(Order, registry)(Order(**value), context)
    else:
        data = (AvroSerializer(registry, argument) if kind == "AVRO" else JSONSerializer(argument, registry))(value, context)
    producer = Producer({"bootstrap.servers": brokers})
    producer.produce(topic, data)
    assert producer.flush(30) == 0
else:
    decode = {
        "AVRO": lambda: AvroDeserializer(registry),
        "JSON": lambda: JSONDeserializer(None, schema_registry_client=registry),
        "PROTOBUF": lambda: ProtobufDeserializer(Order, schema_registry_client=registry),
    }[kind]()
    consumer = Consumer({"bootstrap.servers": brokers, "group.id": topic, "auto.offset.reset": "earliest"})
    consumer.subscribe([topic])
    values = [decode(record.value(), context) for record in consumer.consume(int(argument), 30)]
    consumer.close()
    print(json.dumps([each if isinstance(each, dict) else {"writer": each.writer, "cents": each.cents} for each in values]))
