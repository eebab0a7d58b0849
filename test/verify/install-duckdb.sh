#!/bin/sh
# Installs DuckDB's command line. It gets a home directory that has the Iceberg extension, so it downloads nothing.
set -e
there=$TOOLS/duckdb-cli
python3 -m venv "$there"
"$there/bin/pip" install -q duckdb-cli==2.0.0 duckdb-extension-avro==2.0.0 duckdb-extension-iceberg==2.0.0
for extension in "$there"/lib/*/site-packages/duckdb_extension_*/extensions/*/*.duckdb_extension; do
  HOME=$there "$there/bin/duckdb" -c "INSTALL '$extension'"
done
mkdir -p "$TOOLS/bin"
printf '#!/bin/sh\nHOME="%s" exec "%s/bin/duckdb" "$@"\n' "$there" "$there" > "$TOOLS/bin/duckdb"
chmod +x "$TOOLS/bin/duckdb"
