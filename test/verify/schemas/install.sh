#!/bin/sh
# Installs the commands schemas-python and schemas-confluent-js, and Google's .proto files as a corpus.
set -e
here=$(cd "$(dirname "$0")" && pwd)
there=$TOOLS/schemas
mkdir -p "$there" "$TOOLS/bin"
python3 -m venv "$there/python"
"$there/python/bin/pip" install -q 'confluent-kafka[avro,json,protobuf]==2.16.1'
npm install --silent --save-exact --ignore-scripts --prefix "$there" @confluentinc/schemaregistry@1.10.1 google-proto-files@4.2.0
install_command() {
  printf '#!/bin/sh\nexec %s "$@"\n' "$2" > "$TOOLS/bin/schemas-$1"
  chmod +x "$TOOLS/bin/schemas-$1"
}
install_command confluent-js "env NODE_PATH='$there/node_modules' node"
install_command python "'$there/python/bin/python'"
