#!/usr/bin/env bash
# Apache Kafka on loopback with its default settings, and its tools. peer-system.ts describes the commands.
# With a keystore among its properties, each broker also has a TLS listener, five ports above its other one.
# `serve FILE` runs one broker with these properties in the foreground.
set -euo pipefail

root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../../.." && pwd)
home=$KAFKA_PEER_HOME
ids=$(seq "${KAFKA_PEER_NODES:-3}")
java=(java -cp "$home/jars/*" -Dorg.slf4j.simpleLogger.defaultLogLevel=warn)
# As in kafka-server-start.sh.
broker_flags=(-Xmx1g -Xms1g -server -XX:+UseG1GC -XX:MaxGCPauseMillis=20 -XX:InitiatingHeapOccupancyPercent=35
  -XX:+ExplicitGCInvokesConcurrent -XX:MaxInlineLevel=15)

fail() { echo "$*" >&2; exit 1; }
address() { echo "127.0.0.1:$((KAFKA_PEER_PORT + $1))"; }
signal() { kill "-$2" "$(cat "$home/node$1/pid" 2>/dev/null)" 2>/dev/null; }
listens() { (: <>"/dev/tcp/127.0.0.1/$((KAFKA_PEER_PORT + $1))") 2>/dev/null; }
tool() { exec "${java[@]}" -Xmx512m "$@"; }

install() {
  command -v java >/dev/null || fail "Kafka needs Java 17 or newer, but there is no java in PATH"
  [ -d "$home/jars" ] && return
  command -v mvn >/dev/null || fail "Maven downloads Kafka, but there is no mvn in PATH"
  mvn -B -q -f "$root/test/verify/programs/pom.xml" -P tools dependency:copy-dependencies -DoutputDirectory="$home/download" >&2
  mv "$home/download" "$home/jars"
}

configure() {
  local id=$1 directory=$home/node$1 listeners voters
  shift
  listeners=PLAINTEXT://$(address "$id")
  if [[ $* == *ssl.keystore.location=* ]]; then listeners+=,SSL://$(address $((5 + id))); fi
  voters=$(for each in $ids; do echo "$each@$(address $((100 + each)))"; done | paste -sd, -)
  mkdir -p "$directory"
  printf '%s\n' process.roles=broker,controller "node.id=$id" "log.dirs=$directory/data" \
    "listeners=$listeners,CONTROLLER://$(address $((100 + id)))" "advertised.listeners=$listeners" \
    listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SSL:SSL,CONTROLLER:PLAINTEXT \
    controller.listener.names=CONTROLLER "controller.quorum.voters=$voters" \
    default.replication.factor=3 min.insync.replicas=2 "$@" >"$directory/server.properties"
  format "$directory/server.properties"
}

# The data directory lies beside the properties.
format() {
  [ -d "$(dirname "$1")/data" ] || "${java[@]}" kafka.tools.StorageTool format -t AAAAAAAAAAAAAAAAAAAAAQ -c "$1" >&2
}

launch() {
  for id; do
    if listens "$id"; then fail "$(address "$id") is in use. Choose other ports with --peer-port"; fi
    "${java[@]}" "${broker_flags[@]}" kafka.Kafka "$home/node$id/server.properties" >"$home/node$id/log" 2>&1 </dev/null &
    echo $! >"$home/node$id/pid"
  done
  for id; do
    until listens "$id"; do
      signal "$id" 0 || fail "Kafka's broker $id has exited: $(tail -n 30 "$home/node$id/log")"
      sleep 0.1
    done
  done
}

stop() {
  for id in $ids; do signal "$id" TERM || true; done
  for id in $ids; do while signal "$id" 0; do sleep 0.1; done; done
}

command=$1
shift
case $command in
  install) install ;;
  start) for id in $ids; do configure "$id" "$@"; done; launch $ids ;;
  restart) launch "$1" ;;
  serve) format "$1"; exec "${java[@]}" "${broker_flags[@]}" kafka.Kafka "$1" ;;
  stop) stop ;;
  wipe) stop; rm -rf "$home"/node[0-9]* ;;
  produce) tool org.apache.kafka.tools.ProducerPerformance "$@" ;;
  consume) tool org.apache.kafka.tools.ConsumerPerformance "$@" ;;
  run) tool "$@" ;;
  *) fail "There is no command $command" ;;
esac
