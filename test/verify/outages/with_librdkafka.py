"""A producer or a consumer on librdkafka. application.ts describes the protocol."""

import sys

from confluent_kafka import Consumer, Producer

role, brokers, topic, mode = sys.argv[1:]


def produce() -> None:
    producer = Producer(
        {"bootstrap.servers": brokers, **({"enable.idempotence": True} if mode == "idempotent" else {})}
    )
    for line in sys.stdin:
        value = line.strip().encode()
        try:
            producer.produce(
                topic, value, value, on_delivery=lambda error, _: print(f"failed {error}" if error else "sent")
            )
            producer.flush()
        except Exception as error:
            print("failed", repr(error))


def consume() -> None:
    consumer = Consumer({"bootstrap.servers": brokers, "group.id": topic, "auto.offset.reset": "earliest"})
    consumer.subscribe([topic])
    while True:
        message = consumer.poll(1)
        if message is not None and message.error() is None:
            print("received", message.value().decode())


{"produce": produce, "consume": consume}[role]()
