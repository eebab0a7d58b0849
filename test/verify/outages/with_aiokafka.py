"""A producer or a consumer on aiokafka. application.ts describes the protocol."""

import asyncio
import sys

from aiokafka import AIOKafkaConsumer, AIOKafkaProducer

role, brokers, topic, mode = sys.argv[1:]


async def produce() -> None:
    producer = AIOKafkaProducer(bootstrap_servers=brokers, enable_idempotence=mode == "idempotent")
    await producer.start()
    while line := await asyncio.to_thread(sys.stdin.readline):
        value = line.strip().encode()
        try:
            await producer.send_and_wait(topic, key=value, value=value)
            print("sent")
        except Exception as error:
            print("failed", repr(error))


async def consume() -> None:
    consumer = AIOKafkaConsumer(topic, bootstrap_servers=brokers, group_id=topic, auto_offset_reset="earliest")
    await consumer.start()
    async for message in consumer:
        print("received", message.value.decode())


asyncio.run({"produce": produce, "consume": consume}[role]())
