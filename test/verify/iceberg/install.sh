#!/bin/sh
# Runs install-java.sh, and installs iceberg-read (Python readers) and iceberg-python (also Spark and ClickHouse).
set -e
here=$(cd "$(dirname "$0")" && pwd)
there=$TOOLS/iceberg
"$here/install-java.sh"
# pyiceberg has no build for Python 3.15 yet, so this folder has a .python-version.
(cd "$here" && python3 -m venv --clear "$there/python")
"$there/python/bin/pip" install -q 'pyiceberg[pyarrow]==0.12.0' duckdb==2.0.0 duckdb-extension-avro==2.0.0 \
  duckdb-extension-httpfs==2.0.0 duckdb-extension-iceberg==2.0.0 pytz chdb==4.6.0 pyspark==4.1.4
# Iceberg supports no Spark after 4.1, which does not start on Java 25.
micromamba create -y -q -p "$there/java-21" -c conda-forge openjdk=21
rm -rf "$there/spark"
mvn -q -B dependency:copy -Dartifact=org.apache.iceberg:iceberg-spark-runtime-4.1_2.13:1.12.0 -DoutputDirectory="$there/spark"
ln -sf "$there"/lib/iceberg-aws-bundle-*.jar "$there/spark"
printf '#!/bin/sh\nexec "%s/python/bin/python" "%s/read_table.py" "$@"\n' "$there" "$there" > "$TOOLS/bin/iceberg-read"
printf '#!/bin/sh\nJAVA_HOME="%s/java-21/lib/jvm" exec "%s/python/bin/python" "$@"\n' "$there" "$there" \
  > "$TOOLS/bin/iceberg-python"
cp "$here/read_table.py" "$there"
chmod +x "$TOOLS"/bin/iceberg-*
