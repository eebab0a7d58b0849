"""Reads a table as a folder, or from a catalog (URI NAMESPACE TABLE), with DuckDB and with pyiceberg; both have to see the same."""
import glob
import importlib.util
import os
import sys

import duckdb
from pyiceberg.catalog import load_catalog
from pyiceberg.table import StaticTable

con = duckdb.connect()
for name in ("avro", "iceberg"):
    folder = os.path.dirname(importlib.util.find_spec("duckdb_extension_" + name).origin)
    con.execute(f"LOAD '{glob.glob(folder + '/extensions/v*/*.duckdb_extension')[0]}'")

if len(sys.argv) == 2:
    table = StaticTable.from_metadata(sys.argv[1])
    source = sys.argv[1]
else:
    uri, namespace, name = sys.argv[1:]
    table = load_catalog("lake", uri=uri).load_table((namespace, name))
    source = table.metadata_location
query = f"""select count(*), sum("offset"), count(distinct ("partition", "offset")) from iceberg_scan('{source}')"""
by_duckdb = con.sql(query).fetchall()[0]
rows = table.scan().to_arrow()
offsets = rows["offset"].to_pylist()
by_pyiceberg = (len(offsets), sum(offsets), len(set(zip(rows["partition"].to_pylist(), offsets))))
assert by_duckdb == by_pyiceberg, (by_duckdb, by_pyiceberg)
late = con.sql(f"""select count(*) from iceberg_scan('{source}') where "offset" >= 150""").fetchall()[0][0]
assert late == table.scan(row_filter="offset >= 150").to_arrow().num_rows
print(*by_duckdb, late, table.current_snapshot().summary["flotilla.next"])
