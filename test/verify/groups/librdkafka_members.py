"""librdkafka behind the commands of driven-members.ts."""
import os
import sys
from threading import Event, Thread

from confluent_kafka import Consumer

leaving = {}


def say(name, text):
    os.write(1, f"{name} {text}\n".encode())


def consume(name, group, protocol, subscription, instance=None):
    def listener(event):
        return lambda _, partitions: say(name, " ".join([event, *(f"{p.topic}-{p.partition}" for p in partitions)]))

    settings = {"bootstrap.servers": sys.argv[1], "client.id": name, "group.id": group, "group.protocol": protocol}
    if instance is not None:
        settings["group.instance.id"] = instance
    if protocol == "classic":
        settings["partition.assignment.strategy"] = "cooperative-sticky"
    consumer = Consumer({**settings, "auto.offset.reset": "earliest"})
    consumer.subscribe([subscription], listener("assigned"), listener("revoked"), listener("lost"))
    while not leaving[name].is_set():
        message = consumer.poll(0.1)
        if message is not None:
            say(name, f"error {message.error()}" if message.error() else f"record {message.value().decode()}")
    consumer.close()
    say(name, "left")


for line in sys.stdin:
    command, name, *arguments = line.split()
    if command == "leave":
        leaving[name].set()
    else:
        leaving[name] = Event()
        Thread(target=consume, args=(name, *arguments), daemon=True).start()
