#!/usr/bin/env bash
# Installs PySpark, its jars for Kafka and Delta Lake, and DuckDB into FOLDER/venv, unless they are there.
set -euo pipefail

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
cache=${1:?Usage: install.sh FOLDER}
fail() { echo "$*" >&2; exit 2; }

java=$("${JAVA_HOME:+$JAVA_HOME/bin/}java" -version 2>&1 || true)
[[ $java =~ version\ \"25[.\"] ]] || fail "The example needs Java 25: install it, and put it in PATH or JAVA_HOME."

wanted=$(cat "$here"/*/requirements.txt "$here/pipeline/pom.xml" | cksum)
if [ -x "$cache/venv/bin/python" ] && [ "$(cat "$cache/venv/installed" 2>/dev/null)" = "$wanted" ]; then exit; fi

python3 -c 'import ensurepip, sys, venv; assert sys.version_info >= (3, 15)' 2>/dev/null ||
  fail "The example needs Python 3.15 or newer with its venv module: install it, and put python3 in PATH."
command -v mvn >/dev/null || fail "Maven is needed to download Spark's connectors: install it, and put mvn in PATH."

echo "Installing Spark and Delta Lake into $cache ..." >&2
mkdir -p "$cache"
cd "$cache"
python3 -m venv --clear venv
venv/bin/pip install --quiet --disable-pip-version-check \
  -r "$here/pipeline/requirements.txt" -r "$here/harness/requirements.txt"
mvn -q -B -f "$here/pipeline/pom.xml" dependency:copy-dependencies -DoutputDirectory="$PWD/venv/downloads"
# Spark has the other dependencies already, and Maven's choice of Jackson is too old for it.
mv venv/downloads/{delta,unitycatalog,spark-sql-kafka,spark-token-provider,kafka-clients,commons-pool2}-*.jar \
  venv/lib/python*/site-packages/pyspark/jars/
rm -r venv/downloads
echo "$wanted" >venv/installed
