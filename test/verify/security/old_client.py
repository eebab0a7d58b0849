"""Writes a record with kafka-python 2.0.2 and reads it: BOOTSTRAP CA_FILE MECHANISM USER PASSWORD TOPIC."""
import sys

import six

# The library's own copy of six cannot import this module since Python 3.12.
sys.modules["kafka.vendor.six.moves"] = six.moves

from kafka import KafkaConsumer, KafkaProducer

bootstrap, ca_file, mechanism, user, password, topic = sys.argv[1:]
options = dict(
    bootstrap_servers=bootstrap,
    security_protocol="SASL_SSL",
    ssl_cafile=ca_file,
    sasl_mechanism=mechanism,
    sasl_plain_username=user,
    sasl_plain_password=password,
)
producer = KafkaProducer(**options)
producer.send(topic, b"from an old client").get(30)
producer.close()
consumer = KafkaConsumer(topic, auto_offset_reset="earliest", **options)
print(next(consumer).value.decode())
consumer.close()
