"""An application with librdkafka's default settings. It prints each event as a line."""

import sys
import time

from confluent_kafka import Consumer, Producer

brokers, topic, role, *words = sys.argv[1:]
settings = {"bootstrap.servers": brokers, "log_level": 0}


def produce(partitions: int, interval_ms: int) -> None:
    producer = Producer(settings)
    errors: list[object] = []
    n = 0
    while True:
        value = f"librdkafka/{n}"
        print("sending", value)
        producer.produce(topic, value, partition=n % partitions, on_delivery=lambda error, _: errors.append(error))
        producer.flush()
        if errors.pop() is None:
            print("sent", value)
            n += 1
        time.sleep(interval_ms / 1000)


def consume(group: str) -> None:
    consumer = Consumer({**settings, "group.id": group, "auto.offset.reset": "earliest"})
    consumer.subscribe([topic])
    while True:
        message = consumer.poll(1)
        if message is not None and message.error() is None:
            print("received", message.value().decode())


if role == "produce":
    produce(*map(int, words))
else:
    consume(*words)
