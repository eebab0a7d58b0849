#!/usr/bin/env bash
# Runs the Spark pipeline on a scratch cluster through five kinds of failure. See README.md, or pass --help.
set -euo pipefail

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
cache=${LAKEHOUSE_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/flotilla-lakehouse}

"$here/install.sh" "$cache"
# Any command of cluster.sh installs and builds Flotilla first.
"$here/../../cluster.sh" help >/dev/null

# Another Spark installation would not have the jars.
unset SPARK_HOME SPARK_CONF_DIR PYSPARK_PYTHON PYSPARK_DRIVER_PYTHON
source "$cache/venv/bin/activate"
PYTHONPATH="$here/pipeline" exec python -u "$here/harness/main.py" "$@"
