"""See share-groups.verify.ts. Arguments: BOOTSTRAP NAME"""

import sys

from confluent_kafka import AcknowledgeType, ShareConsumer

bootstrap, name = sys.argv[1:]
consumer = ShareConsumer({"bootstrap.servers": bootstrap, "group.id": name, "share.acknowledgement.mode": "explicit"})
consumer.subscribe([name])
while True:
    for message in consumer.poll(0.2):
        value = message.value().decode()
        print(value, message.delivery_count(), flush=True)
        consumer.acknowledge(message, AcknowledgeType[value.split("-")[0].upper()])
