"""Compares every value of the tables in a warehouse with typed_values: ENGINE FOLDER. Prints the rows per topic."""
import glob
import importlib.util
import os
import sys
from datetime import datetime, timezone

from typed_values import values

engine, warehouse = sys.argv[1:]


def duckdb(topic):
    import duckdb

    connection = duckdb.connect()
    for name in ("avro", "iceberg"):
        folder = os.path.dirname(importlib.util.find_spec("duckdb_extension_" + name).origin)
        connection.execute(f"LOAD '{glob.glob(folder + '/extensions/v*/*.duckdb_extension')[0]}'")
    table = connection.sql(f"select * from iceberg_scan('{warehouse}/kafka/{topic}')")
    return [dict(zip(table.columns, row)) for row in table.fetchall()]


def pyiceberg(topic):
    from pyiceberg.table import StaticTable

    return StaticTable.from_metadata(f"{warehouse}/kafka/{topic}").scan().to_arrow().to_pylist(maps_as_pydicts="strict")


def spark(topic):
    from pyspark.sql import SparkSession

    settings = {
        "spark.jars": ",".join(glob.glob(os.path.join(sys.prefix, "..", "spark", "*.jar"))),
        "spark.sql.catalog.lake": "org.apache.iceberg.spark.SparkCatalog",
        "spark.sql.catalog.lake.type": "hadoop",
        "spark.sql.catalog.lake.warehouse": warehouse,
        "spark.driver.bindAddress": "127.0.0.1",
        "spark.driver.host": "127.0.0.1",
        "spark.ui.enabled": "false",
    }
    session = SparkSession.builder.master("local[1]").config(map=settings).getOrCreate()
    return [row.asDict(recursive=True) for row in session.table(f"lake.kafka.{topic}").collect()]


def plain(value):
    """Older rows are null in a column that was added later."""
    if isinstance(value, dict):
        kept = lambda name, inner: not name.startswith("_kafka_") and (name != "note" or inner is not None)
        return {name: plain(inner) for name, inner in value.items() if kept(name, inner)}
    if isinstance(value, list):
        return [plain(inner) for inner in value]
    return value.astimezone(timezone.utc) if isinstance(value, datetime) else value


for topic in ("avro", "json", "protobuf"):
    rows = sorted(globals()[engine](topic), key=lambda row: row["_kafka_offset"])
    for row, (_, value) in zip(rows, values(topic), strict=True):
        assert plain(row) == plain(value) and row["_kafka_rest"] is None, (topic, row, value)
    print(topic, len(rows))
