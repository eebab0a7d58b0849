#!/bin/sh
# Installs the commands client-librdkafka, client-franz-go and client-sarama.
set -e
here=$(cd "$(dirname "$0")" && pwd)
there=$TOOLS/clients
mkdir -p "$there" "$TOOLS/bin"
python3 -m venv "$there/python"
"$there/python/bin/pip" install -q confluent-kafka==2.16.1
cp "$here/librdkafka_client.py" "$there"
go build -C "$here/go" -buildvcs=false -o "$there/go-client"
printf '#!/bin/sh\nexec "%s/python/bin/python" "%s/librdkafka_client.py" "$@"\n' "$there" "$there" > "$TOOLS/bin/client-librdkafka"
for library in franz-go sarama; do
  printf '#!/bin/sh\nexec "%s/go-client" %s "$@"\n' "$there" $library > "$TOOLS/bin/client-$library"
done
chmod +x "$TOOLS"/bin/client-*
