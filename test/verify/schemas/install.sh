#!/bin/sh
# install.sh LIBRARY installs the command schemas-LIBRARY.
set -e
there=$TOOLS/schemas
mkdir -p "$there" "$TOOLS/bin"
case $1 in
  python)
    python3 -m venv "$there/python"
    "$there/python/bin/pip" install -q 'confluent-kafka[avro,json,protobuf]==2.16.2'
    command="'$there/python/bin/python'"
    ;;
  confluent-js)
    # Google's .proto files serve as a corpus.
    npm install --loglevel=error --save-exact --ignore-scripts --prefix "$there" @confluentinc/schemaregistry@1.10.1 google-proto-files@4.2.0
    command="env NODE_PATH='$there/node_modules' node"
    ;;
esac
printf '#!/bin/sh\nexec %s "$@"\n' "${command:?Unknown library $1}" > "$TOOLS/bin/schemas-$1"
chmod +x "$TOOLS/bin/schemas-$1"
