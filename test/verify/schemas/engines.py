"""Prints the rows of tables as JSON, a table on each line: ENGINE FOLDER TOPIC..."""
import glob
import importlib.util
import json
import os
import sys


def duckdb(warehouse, topic):
    import duckdb

    connection = duckdb.connect()
    for name in ("avro", "iceberg"):
        folder = os.path.dirname(importlib.util.find_spec("duckdb_extension_" + name).origin)
        connection.execute(f"LOAD '{glob.glob(folder + '/extensions/v*/*.duckdb_extension')[0]}'")
    table = connection.sql(f"select * from iceberg_scan('{warehouse}/kafka/{topic}')")
    return [dict(zip(table.columns, row)) for row in table.fetchall()]


def pyiceberg(warehouse, topic):
    from pyiceberg.table import StaticTable

    return StaticTable.from_metadata(f"{warehouse}/kafka/{topic}").scan().to_arrow().to_pylist(maps_as_pydicts="strict")


def spark(warehouse, topic):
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


def read(engine, warehouse, topic):
    return sorted(globals()[engine](warehouse, topic), key=lambda row: row["_kafka_offset"])


def text(value):
    return value.decode() if isinstance(value, (bytes, bytearray)) else str(value)


if __name__ == "__main__":
    for each in sys.argv[3:]:
        print(json.dumps(read(*sys.argv[1:3], each), default=text))
