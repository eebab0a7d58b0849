"""Compares every value of the tables in a warehouse with typed_values: ENGINE FOLDER. Prints the rows per topic."""
import sys
from datetime import datetime, timezone

from engines import read
from typed_values import values

engine, warehouse = sys.argv[1:]


def plain(value):
    """Older rows are null in a column that was added later."""
    if isinstance(value, dict):
        kept = lambda name, inner: not name.startswith("_kafka_") and (name != "note" or inner is not None)
        return {name: plain(inner) for name, inner in value.items() if kept(name, inner)}
    if isinstance(value, list):
        return [plain(inner) for inner in value]
    return value.astimezone(timezone.utc) if isinstance(value, datetime) else value


for topic in ("avro", "json", "protobuf"):
    rows = read(engine, warehouse, topic)
    for row, (_, value) in zip(rows, values(topic), strict=True):
        assert plain(row) == plain(value) and row["_kafka_rest"] is None, (topic, row, value)
    print(topic, len(rows))
