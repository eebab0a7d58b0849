#!/bin/sh
# Installs the commands rack-librdkafka, rack-franz-go and rack-platformatic.
set -e
here=$(cd "$(dirname "$0")" && pwd)
there=$TOOLS/rack-consumers
mkdir -p "$there" "$TOOLS/bin"
cp "$here/rack_consumer.py" "$here/rack-consumer.mjs" "$there"
python3 -m venv "$there/python"
"$there/python/bin/pip" install -q confluent-kafka==2.16.1
go build -C "$here/go" -buildvcs=false -o "$TOOLS/bin/rack-franz-go" ./rack
# The project's own version of @platformatic/kafka, the last for Node 20, has neither sessions nor racks.
node=node-$(node -p 'process.platform + "-" + process.arch')
npm install --silent --save-exact --prefix "$there" "$node@24.24.0" @platformatic/kafka@2.15.0
wrap() {
  printf '#!/bin/sh\nexec "%s" "%s" "$@"\n' "$there/$2" "$there/$3" > "$TOOLS/bin/$1"
  chmod +x "$TOOLS/bin/$1"
}
wrap rack-librdkafka python/bin/python rack_consumer.py
wrap rack-platformatic "node_modules/$node/bin/node" rack-consumer.mjs
