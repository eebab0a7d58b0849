"""read_table.py LOCATION prints a table's own columns and its sorted values of n, as DuckDB reads them."""

import glob
import importlib.util
import json
import os
import sys

import duckdb

con = duckdb.connect()
for name in ("avro", "iceberg"):
    folder = os.path.dirname(importlib.util.find_spec("duckdb_extension_" + name).origin)
    con.execute(f"LOAD '{glob.glob(folder + '/extensions/v*/*.duckdb_extension')[0]}'")
table = con.sql(f"FROM iceberg_scan('{sys.argv[1]}')")
columns = [name for name in table.columns if not name.startswith("_kafka")]
print(json.dumps({"columns": columns, "numbers": [n for (n,) in table.select("n").order("n").fetchall()]}))
