"""Prints the partition and value of each record. Arguments: BOOTSTRAP TOPIC RACK"""
import sys

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaException, TopicPartition

bootstrap, topic, rack = sys.argv[1:]
consumer = Consumer({"bootstrap.servers": bootstrap, "client.rack": rack, "group.id": topic, "enable.auto.commit": False})
partitions = consumer.list_topics(topic).topics[topic].partitions
consumer.assign([TopicPartition(topic, partition, OFFSET_BEGINNING) for partition in partitions])
while True:
    message = consumer.poll()
    if message.error():
        raise KafkaException(message.error())
    print(message.partition(), message.value().decode(), flush=True)
