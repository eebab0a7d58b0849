"""A producer or a consumer on kafka-python. application.ts describes the protocol."""

import sys

from kafka import KafkaConsumer, KafkaProducer

role, brokers, topic, _mode = sys.argv[1:]


def produce() -> None:
    producer = KafkaProducer(bootstrap_servers=brokers.split(","))
    for line in sys.stdin:
        value = line.strip().encode()
        try:
            producer.send(topic, key=value, value=value).get()
            print("sent")
        except Exception as error:
            print("failed", repr(error))


def consume() -> None:
    consumer = KafkaConsumer(topic, bootstrap_servers=brokers.split(","), group_id=topic, auto_offset_reset="earliest")
    for message in consumer:
        print("received", message.value.decode())


{"produce": produce, "consume": consume}[role]()
