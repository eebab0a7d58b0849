#!/bin/sh
# install-rack-consumers.sh LIBRARY installs the command rack-LIBRARY.
set -e
here=$(cd "$(dirname "$0")" && pwd)
there=$TOOLS/rack-consumers
mkdir -p "$there" "$TOOLS/bin"
case $1 in
  librdkafka)
    python3 -m venv "$there/python"
    "$there/python/bin/pip" install -q confluent-kafka==2.16.2
    cp "$here/rack_consumer.py" "$there"
    command="'$there/python/bin/python' '$there/rack_consumer.py'"
    ;;
  franz-go)
    go build -C "$here/go" -buildvcs=false -o "$there/go-client" ./rack
    command="'$there/go-client'"
    ;;
  platformatic)
    npm install --loglevel=error --save-exact --prefix "$there" @platformatic/kafka@2.20.0
    cp "$here/rack-consumer.mjs" "$there"
    command="node '$there/rack-consumer.mjs'"
    ;;
esac
printf '#!/bin/sh\nexec %s "$@"\n' "${command:?Unknown library $1}" > "$TOOLS/bin/rack-$1"
chmod +x "$TOOLS/bin/rack-$1"
