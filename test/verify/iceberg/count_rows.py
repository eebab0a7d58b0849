"""Counts the rows of tables that Flotilla exports: ENGINE PLACE TOPIC=MODE… PLACE is the address of a warehouse, or the URI of a REST catalog; the
namespace is kafka. Buckets are found by AWS_ENDPOINT_URL, AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_REGION. Spark runs the statements
in SPARK_STATEMENTS first, a list as JSON. DuckDB and pyiceberg read the metadata files in METADATA_FILES, a JSON object by topic, if it is set.
In the SQL engines, the rows of JSON tables must also pass JSON_CONDITION.

Prints as JSON, for each topic: rows, distinct places (partition and offset), distinct keys, rows whose value belongs to their key."""
import glob
import importlib.util
import json
import os
import sys

engine, place, *topics = sys.argv[1:]
is_catalog = place.startswith("http")
is_bucket = place.startswith("s3:")
endpoint = os.environ.get("AWS_ENDPOINT_URL", "")
key = os.environ.get("AWS_ACCESS_KEY_ID", "")
secret = os.environ.get("AWS_SECRET_ACCESS_KEY", "")
region = os.environ.get("AWS_REGION", "us-east-1")
S3 = {"s3.endpoint": endpoint, "s3.access-key-id": key, "s3.secret-access-key": secret, "s3.region": region}


def address(topic):
    return json.loads(os.environ.get("METADATA_FILES", "{}")).get(topic, f"{place}/kafka/{topic}")


# Every row of the topic `typed` passes. An engine would skip a file whose bounds or partition are wrong.
TYPED_BOUNDS = "cents <= 0.00 and cents > -10000.00 and price > 0.00000000 and price < 1000000.00000000 and big > 1000.00"
TYPED_TIMES = ["happened is null", "happened > '2020-01-01T23:00:00{zone}' and happened < '2020-01-02T01:00:00{zone}'"]
TYPED_VALUES = (
    f"cents * 100 = -id and (price - id) * 100000000 = 1 and big - id = cast('{10**30}.25' as decimal(38,2))"
    " and hour(noted) = 12 and (happened is null) = (id % 3 = 2)"
)


def query(topic, table, mode, text, quote='"'):
    p = "_kafka_" if mode == "json" else ""
    name = lambda column: f"{quote}{column}{quote}"
    own_key = text(name(p + "key"))
    if mode == "json":
        intact = f"concat('n', {own_key}) = name and id = cast({own_key} as bigint)"
    else:
        intact = f"""{text("value")} like concat('{{"id":', {own_key}, ',%')"""
    if mode == "json" and "JSON_CONDITION" in os.environ:
        intact += f" and {os.environ['JSON_CONDITION']}"
    position = f"{name(p + 'partition')} * cast(1000000000000 as bigint) + {name(p + 'offset')}"
    if topic == "typed":
        intact += f" and {TYPED_VALUES}"
        table += f" where {TYPED_BOUNDS} and ({' or '.join(TYPED_TIMES).format(zone='')})"
    return (
        f"select count(*), count(distinct {position}), count(distinct {own_key}), "
        f"sum(case when {intact} then 1 else 0 end) from {table}"
    )


def duckdb():
    import duckdb

    con = duckdb.connect()
    for name in ("httpfs", "avro", "iceberg") if is_catalog or is_bucket else ("avro", "iceberg"):
        folder = os.path.dirname(importlib.util.find_spec("duckdb_extension_" + name).origin)
        con.execute(f"LOAD '{glob.glob(folder + '/extensions/v*/*.duckdb_extension')[0]}'")
    if endpoint:
        host = endpoint.split("//")[1]
        con.execute(
            f"CREATE SECRET (TYPE s3, KEY_ID '{key}', SECRET '{secret}', REGION '{region}', ENDPOINT '{host}', USE_SSL false, URL_STYLE 'path')"
        )
    if is_catalog:
        con.execute(f"ATTACH 'lake' AS lake (TYPE iceberg, ENDPOINT '{place}', AUTHORIZATION_TYPE 'none')")
    for topic, mode in topics:
        table = f"lake.kafka.{topic}" if is_catalog else f"iceberg_scan('{address(topic)}')"
        yield topic, con.sql(query(topic, table, mode, lambda column: f"decode({column})")).fetchall()[0]


def pyiceberg():
    from pyiceberg.catalog import load_catalog
    from pyiceberg.table import StaticTable

    settings = S3 if endpoint else {}
    for topic, mode in topics:
        if is_catalog:
            table = load_catalog("lake", uri=place, **settings).load_table(("kafka", topic))
        else:
            table = StaticTable.from_metadata(address(topic), settings)
        # pyiceberg 0.12 raises a TypeError if one filter both selects the null partition and compares its column.
        filters = [f"{TYPED_BOUNDS} and {times.format(zone='+00:00')}" for times in TYPED_TIMES] if topic == "typed" else ["true"]
        rows = [row for each in filters for row in table.scan(each).to_arrow().to_pylist()]
        p = "_kafka_" if mode == "json" else ""
        keys = [row[p + "key"].decode() for row in rows]
        ids = [row["id"] if mode == "json" else json.loads(row["value"])["id"] for row in rows]
        places = {(row[p + "partition"], row[p + "offset"]) for row in rows}
        yield topic, (len(rows), len(places), len(set(keys)), sum(str(id) == key for id, key in zip(ids, keys)))


def clickhouse():
    import chdb

    # it reads what is below the current folder
    os.chdir("/")
    for topic, mode in topics:
        if is_bucket:
            path = place.replace("s3:/", endpoint)
            table = f"icebergS3('{path}/kafka/{topic}/', '{key}', '{secret}')"
        else:
            table = f"icebergLocal('{place}/kafka/{topic}/')"
        answer = chdb.query(query(topic, table, mode, lambda column: f"assumeNotNull({column})"), "JSONCompact")
        yield topic, [int(value) for value in json.loads(answer.bytes())["data"][0]]


def spark():
    from pyspark.sql import SparkSession

    jars = glob.glob(os.path.join(sys.prefix, "..", "spark", "*.jar"))
    builder = SparkSession.builder.master("local[1]").config("spark.jars", ",".join(jars))
    catalog = {"": "org.apache.iceberg.spark.SparkCatalog", ".cache-enabled": "false"}
    if is_catalog:
        catalog |= {".type": "rest", ".uri": place, ".io-impl": "org.apache.iceberg.aws.s3.S3FileIO"}
        catalog |= {f".{name}": value for name, value in S3.items()} | {".s3.path-style-access": "true"}
    else:
        catalog |= {".type": "hadoop", ".warehouse": place}
    settings = {f"spark.sql.catalog.lake{name}": value for name, value in catalog.items()} | {
        "spark.sql.extensions": "org.apache.iceberg.spark.extensions.IcebergSparkSessionExtensions",
        "spark.driver.bindAddress": "127.0.0.1",
        "spark.driver.host": "127.0.0.1",
        "spark.driver.memory": "1g",
        "spark.ui.enabled": "false",
        "spark.sql.shuffle.partitions": "1",
    }
    for name, value in settings.items():
        builder = builder.config(name, value)
    session = builder.getOrCreate()
    session.sparkContext.setLogLevel("ERROR")
    for statement in json.loads(os.environ.get("SPARK_STATEMENTS", "[]")):
        session.sql(statement).collect()
    for topic, mode in topics:
        sql = query(topic, f"lake.kafka.{topic}", mode, lambda column: f"cast({column} as string)", "`")
        yield topic, list(session.sql(sql).collect()[0])
    session.stop()


topics = [topic.split("=") for topic in topics]
ENGINES = {"duckdb": duckdb, "pyiceberg": pyiceberg, "clickhouse": clickhouse, "spark": spark}
print(json.dumps({topic: [int(count) for count in counts] for topic, counts in ENGINES[engine]()}))
