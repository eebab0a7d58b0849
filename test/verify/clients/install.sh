#!/bin/sh
# install.sh LIBRARY installs the command client-LIBRARY.
set -e
here=$(cd "$(dirname "$0")" && pwd)
there=$TOOLS/clients
mkdir -p "$there" "$TOOLS/bin"
case $1 in
  librdkafka)
    python3 -m venv "$there/python"
    "$there/python/bin/pip" install -q confluent-kafka==2.16.2
    cp "$here/librdkafka_client.py" "$there"
    command="'$there/python/bin/python' '$there/librdkafka_client.py'"
    ;;
  franz-go | sarama)
    go build -C "$here/go" -buildvcs=false -o "$there/go-client"
    command="'$there/go-client' $1"
    ;;
esac
printf '#!/bin/sh\nexec %s "$@"\n' "${command:?Unknown library $1}" > "$TOOLS/bin/client-$1"
chmod +x "$TOOLS/bin/client-$1"
