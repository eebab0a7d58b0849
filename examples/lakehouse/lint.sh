#!/usr/bin/env bash
# Lints and type-checks the example's Python, and lints any other files given by absolute path.
# Calls to PySpark are checked too if run.sh has installed it.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")"

cache=${LAKEHOUSE_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/flotilla-lakehouse}
tools=$cache/lint/bin
[ -x "$tools/pip" ] || python3 -m venv "$cache/lint"
"$tools/pip" install --quiet --disable-pip-version-check ruff==0.17.8 mypy==2.5.0

pyspark=--ignore-missing-imports
if [ -e "$cache/venv/installed" ]; then pyspark=--python-executable=$cache/venv/bin/python; fi
"$tools/ruff" check --no-cache . "$@"
"$tools/ruff" format --no-cache --check . "$@"
"$tools/mypy" --strict --cache-dir="$cache/lint/mypy" "$pyspark" pipeline/*.py harness/*.py
