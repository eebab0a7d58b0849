#!/bin/sh
# Installs the commands members-LIBRARY, except for Java. Confluent's Node client may have to compile librdkafka.
set -e
here=$(cd "$(dirname "$0")" && pwd)
there=$TOOLS/groups
mkdir -p "$there" "$TOOLS/bin"
python3 -m venv "$there/python"
"$there/python/bin/pip" install -q confluent-kafka==2.16.1
go build -C "$here/../clients/go" -buildvcs=false -o "$there/go-client"
[ -e "$there/node24" ] || micromamba create -y -q -p "$there/node24" -c conda-forge nodejs=24
npm install --silent --save-exact --prefix "$there/platformatic" @platformatic/kafka@2.15.0
[ -e "$there/confluent-js/node_modules" ] ||
  npm install --silent --save-exact --prefix "$there/confluent-js" @confluentinc/kafka-javascript@1.11.1
install_command() {
  printf '#!/bin/sh\nexec %s "$@"\n' "$2" > "$TOOLS/bin/members-$1"
  chmod +x "$TOOLS/bin/members-$1"
}
cp "$here/librdkafka_members.py" "$there"
for library in platformatic confluent-js; do cp "$here/node-members.mjs" "$there/$library"; done
install_command librdkafka "'$there/python/bin/python' '$there/librdkafka_members.py'"
install_command platformatic "'$there/node24/bin/node' '$there/platformatic/node-members.mjs' platformatic"
install_command confluent-js "node '$there/confluent-js/node-members.mjs' confluent-js"
install_command franz-go "'$there/go-client' members"
