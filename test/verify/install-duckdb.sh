#!/bin/sh
# Installs DuckDB's command line. It gets a home directory that has the Iceberg extension, so it downloads nothing.
set -e
there=$TOOLS/duckdb-cli
python3 -m venv "$there"
# The Iceberg extension of 2.0.0 fails an assertion on a query of the change-data-capture check.
# The extensions depend on the Python library, which is not needed here and has no build of 1.5.5 for Python 3.15.
"$there/bin/pip" install -q --no-deps duckdb-cli==1.5.5 duckdb-extension-avro==1.5.5 duckdb-extension-iceberg==1.5.5
for extension in "$there"/lib/*/site-packages/duckdb_extension_*/extensions/*/*.duckdb_extension; do
  HOME=$there "$there/bin/duckdb" -c "INSTALL '$extension'"
done
mkdir -p "$TOOLS/bin"
printf '#!/bin/sh\nHOME="%s" exec "%s/bin/duckdb" "$@"\n' "$there" "$there" > "$TOOLS/bin/duckdb"
chmod +x "$TOOLS/bin/duckdb"
