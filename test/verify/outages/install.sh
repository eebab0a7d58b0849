#!/bin/sh
# install.sh LIBRARY installs the command outage-LIBRARY.
set -e
here=$(cd "$(dirname "$0")" && pwd)
there=$TOOLS/outages
mkdir -p "$there" "$TOOLS/bin"
with_python() {
  python3 -m venv "$there/python"
  "$there/python/bin/pip" install -q "$1"
  cp "$here/$2" "$there"
  command="'$there/python/bin/python' -u '$there/$2'"
}
case $1 in
  java) exec "$here/../install-java-program.sh" outage-java outages client WithJava ;;
  librdkafka) with_python confluent-kafka==2.16.2 with_librdkafka.py ;;
  kafka-python) with_python kafka-python==3.0.13 with_kafka_python.py ;;
  aiokafka) with_python aiokafka==0.15.0 with_aiokafka.py ;;
  kafka-go | sarama | franz-go)
    go build -C "$here/../clients/go" -buildvcs=false -o "$there/go-client" ./outages
    command="'$there/go-client' $1"
    ;;
esac
printf '#!/bin/sh\nexec %s "$@"\n' "${command:?Unknown library $1}" > "$TOOLS/bin/outage-$1"
chmod +x "$TOOLS/bin/outage-$1"
