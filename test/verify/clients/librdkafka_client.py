"""librdkafka behind the commands of driven-client.ts."""
import os
import sys
from contextlib import closing

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaException, Producer, TopicPartition

BOOTSTRAP = {"bootstrap.servers": sys.argv[1]}
producers = {}


def open_producer(transactional_id, timeout_ms):
    producer = Producer({**BOOTSTRAP, "transactional.id": transactional_id, "transaction.timeout.ms": timeout_ms})
    producer.init_transactions(60)
    return producer


def send(producer, topic, partition, value):
    errors = []
    producer.produce(topic, value, partition=partition, on_delivery=lambda error, _: errors.append(error))
    producer.flush()
    if errors[0] is not None:
        raise KafkaException(errors[0])


def end(producer, decision):
    if decision == "commit":
        producer.commit_transaction()
    else:
        producer.abort_transaction()


def open_consumer(group):
    settings = {"group.id": group, "auto.offset.reset": "earliest", "enable.auto.commit": False}
    settings["group.protocol"] = os.environ.get("GROUP_PROTOCOL", "classic")
    return closing(Consumer({**BOOTSTRAP, **settings, "isolation.level": "read_committed"}))


def next_value(consumer):
    message = consumer.poll()
    if message.error():
        raise KafkaException(message.error())
    return message.value().decode()


def copy(transactional_id, source, target, decision):
    producer = open_producer(transactional_id, 60000)
    with open_consumer(transactional_id) as consumer:
        consumer.subscribe([source])
        value = next_value(consumer)
        producer.begin_transaction()
        send(producer, target, 0, value)
        positions = consumer.position(consumer.assignment())
        producer.send_offsets_to_transaction(positions, consumer.consumer_group_metadata())
        end(producer, decision)


def read(topic, partition):
    with open_consumer("reader") as consumer:
        consumer.assign([TopicPartition(topic, partition, OFFSET_BEGINNING)])
        return " ".join(iter(lambda: next_value(consumer), "end"))


def execute(words):
    match words:
        case ["open", name, transactional_id, timeout_ms]:
            producers[name] = open_producer(transactional_id, timeout_ms)
        case ["begin", name]:
            producers[name].begin_transaction()
        case ["send", name, topic, partition, value]:
            send(producers[name], topic, int(partition), value)
        case ["commit" | "abort" as decision, name]:
            end(producers[name], decision)
        case ["copy", *arguments]:
            copy(*arguments)
        case ["read", topic, partition]:
            return read(topic, int(partition))
        case _:
            raise ValueError(words)
    return ""


for line in sys.stdin:
    try:
        print("ok", execute(line.split()), flush=True)
    except Exception as error:
        print("error", error, error.__cause__ or "", flush=True)
