"""The SQL views that the checks read. They show one snapshot, while the producer and the stream keep running."""

import json
import re
import time
from importlib.resources import files
from pathlib import Path
from urllib.parse import unquote, urlparse

import duckdb

from cluster import PARTITIONS, TOPIC
from lakehouse import Lakehouse
from running_stream import Snapshot, covers

LEDGER = """partition INT, "offset" BIGINT, key TEXT, value TEXT, rejected_sends INT, event_id TEXT, customer_id TEXT,
    endpoint TEXT, event_time TIMESTAMP, units INT, hours_late INT, reason TEXT"""

# The producer repeats a rejected send until it is acknowledged. Each rejected attempt may have stored one more copy,
# at an offset that the producer never learned. No other unacknowledged record is allowed.
UNACKNOWLEDGED_COPIES = """
    SELECT ledger.* REPLACE (extra.offset AS "offset")
    FROM (FROM bronze ANTI JOIN ledger USING (partition, "offset")) extra
    JOIN ledger ON rejected_sends > 0 AND extra.partition = ledger.partition AND extra.value = encode(ledger.value)
    QUALIFY row_number() OVER (PARTITION BY event_id ORDER BY extra.offset) <= rejected_sends"""


def below(ends: list[int]) -> str:
    return f'"offset" < {ends}[partition + 1]'


class Database:
    """Spark lists the files of each Delta table, and DuckDB reads them, which is much faster on two cores."""

    def __init__(self, lake: Lakehouse, warehouse: Path) -> None:
        self._lake = lake
        self._export_metadata = warehouse / "kafka" / TOPIC / "metadata"
        self._versions: dict[str, int] = {}
        self._duckdb = duckdb.connect()
        self._duckdb.execute(f"SET TimeZone = 'UTC'; SET enable_progress_bar = false; CREATE TABLE ledger ({LEDGER})")
        for name in ("avro", "iceberg"):
            extension = files(f"duckdb_extension_{name}") / f"extensions/v{duckdb.__version__}/{name}.duckdb_extension"
            self._duckdb.execute(f"LOAD '{extension}'")

    def execute(self, statement: str) -> None:
        self._duckdb.execute(statement)

    def numbers(self, query: str) -> list[int]:
        return [int(value) for value in self._duckdb.sql(query).fetchall()[0]]

    def define_table(self, name: str, snapshot: Snapshot) -> None:
        version = snapshot.versions[name]
        if self._versions.get(name) != version:
            uris = self._lake.spark.read.load(self._lake.path(name), "delta", versionAsOf=version).inputFiles()
            self._duckdb.read_parquet([unquote(urlparse(uri).path) for uri in uris]).create_view(name)
            self._versions[name] = version

    def define_sent(self, new_ledger_lines: Path, ends: list[int]) -> None:
        self._duckdb.read_csv(
            str(new_ledger_lines), sep="\t", quotechar="", header=False, all_varchar=True
        ).insert_into("ledger")
        self.execute(f"""
            CREATE OR REPLACE TABLE copies AS {UNACKNOWLEDGED_COPIES};
            CREATE OR REPLACE VIEW sent AS FROM ledger WHERE {below(ends)} UNION ALL FROM copies;
            CREATE OR REPLACE VIEW all_offsets AS
                SELECT p, unnest(range({ends}[p + 1])) FROM range({PARTITIONS}) t(p)""")

    def define_export(self, ends: list[int]) -> None:
        """Waits until the watermark of Flotilla's Iceberg table has reached `ends`."""
        while True:
            version = int((self._export_metadata / "version-hint.text").read_text())
            metadata = self._export_metadata / f"v{version}.metadata.json"
            watermark = json.loads(metadata.read_text())["properties"].get("flotilla.next-offsets", "")
            offsets = dict(re.findall(r"(\d+):(\d+)@", watermark))
            if covers([int(offsets.get(str(partition), 0)) for partition in range(PARTITIONS)], ends):
                break
            time.sleep(1)
        self._duckdb.table_function("iceberg_scan", [str(metadata)]).filter(below(ends)).create_view("export")
