#!/bin/sh
# Runs install-java.sh, and installs iceberg-read (Python readers) and iceberg-python (also Spark and ClickHouse).
set -e
here=$(cd "$(dirname "$0")" && pwd)
there=$TOOLS/iceberg
"$here/install-java.sh"
python3 -m venv "$there/python"
"$there/python/bin/pip" install -q 'pyiceberg[pyarrow]==0.12.0' duckdb==1.5.5 duckdb-extension-avro==1.5.5 \
  duckdb-extension-httpfs==1.5.5 duckdb-extension-iceberg==1.5.5 pytz chdb==4.4.0 pyspark==3.5.7
mvn -q -B dependency:copy -Dartifact=org.apache.iceberg:iceberg-spark-runtime-3.5_2.12:1.12.0 -DoutputDirectory="$there/spark"
ln -sf "$there"/lib/iceberg-aws-bundle-*.jar "$there/spark"
printf '#!/bin/sh\nexec "%s/python/bin/python" "%s/read_table.py" "$@"\n' "$there" "$there" > "$TOOLS/bin/iceberg-read"
printf '#!/bin/sh\nexec "%s/python/bin/python" "$@"\n' "$there" > "$TOOLS/bin/iceberg-python"
cp "$here/read_table.py" "$there"
chmod +x "$TOOLS"/bin/iceberg-*
