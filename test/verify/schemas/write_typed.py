"""Produces one half of typed_values with confluent-kafka's serializers: BROKERS REGISTRY old|new."""
import json
import sys

from confluent_kafka import Producer
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, descriptor_pool, message_factory, text_format, timestamp_pb2
from typed_values import avro_schema, json_schema, values

brokers, url, half = sys.argv[1:]
is_new = half == "new"
registry = SchemaRegistryClient({"url": url})
PROTO = """
name: "order.proto" syntax: "proto3" dependency: "%s"
message_type { name: "Order"
  field { name: "id" number: 1 type: TYPE_SINT64 }
  field { name: "unsigned" number: 2 type: TYPE_UINT64 }
  field { name: "at" number: 3 type: TYPE_MESSAGE type_name: ".google.protobuf.Timestamp" }
  field { name: "lines" number: 4 type: TYPE_MESSAGE type_name: ".Line" label: LABEL_REPEATED }
  field { name: "stock" number: 5 type: TYPE_MESSAGE type_name: ".Order.StockEntry" label: LABEL_REPEATED }
  nested_type { name: "StockEntry" options { map_entry: true }
    field { name: "key" number: 1 type: TYPE_STRING } field { name: "value" number: 2 type: TYPE_INT64 } } }
message_type { name: "Line"
  field { name: "sku" number: 1 type: TYPE_STRING }
  field { name: "sizes" number: 2 type: TYPE_INT32 label: LABEL_REPEATED } %s }
""" % (timestamp_pb2.DESCRIPTOR.name, 'field { name: "note" number: 3 type: TYPE_STRING }' if is_new else "")
file = text_format.Parse(PROTO, descriptor_pb2.FileDescriptorProto()).SerializeToString()
Order = message_factory.GetMessageClass(descriptor_pool.Default().AddSerializedFile(file).message_types_by_name["Order"])

FORMATS = {
    "avro": (AvroSerializer(registry, json.dumps(avro_schema(is_new))), lambda value: value),
    "json": (JSONSerializer(json.dumps(json_schema(is_new)), registry), lambda value: value | {"at": value["at"].isoformat()}),
    "protobuf": (ProtobufSerializer(Order, registry), lambda value: Order(**value)),
}
producer = Producer({"bootstrap.servers": brokers, "enable.idempotence": True})
for topic, (serialize, prepare) in FORMATS.items():
    for value in (value for has_new, value in values(topic) if has_new == is_new):
        producer.produce(topic, serialize(prepare(value), SerializationContext(topic, MessageField.VALUE)))
assert producer.flush(30) == 0
