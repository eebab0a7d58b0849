#!/bin/sh
# Gives the image the commands, folders and start scripts that the users of Kafka's images rely on.
set -eu
here=$(dirname "$0")
bin=/usr/local/bin

# The group is root, as in Kafka's images, because OpenShift runs a container as any user of that group.
install -d -o node -g root -m 770 /var/lib/flotilla /var/lib/flotilla-wal /var/lib/kafka /var/lib/kafka/data \
  /bitnami /bitnami/kafka /bitnami/kafka/data /tmp/kafka-logs /tmp/kraft-combined-logs
install -d -o node -g root -m 775 /etc/kafka /etc/kafka/secrets /etc/kafka/docker /etc/confluent/docker

ln -s /opt/flotilla/dist/src/flotilla.cjs $bin/flotilla
ln -s /opt/flotilla/dist/src/flotilla-broker.cjs $bin/flotilla-broker
install "$here/entrypoint" $bin/flotilla-entrypoint
install "$here/kafka-server-start" /usr/bin

for folder in /etc/kafka/docker /etc/confluent/docker; do
  install -o node -g root -m 775 "$here/run" "$here/launch" $folder
  for step in bash-config configure ensure; do
    echo '#!/bin/bash' | install -o node -g root -m 775 /dev/stdin $folder/$step
  done
done

mkdir -p /opt/kafka/bin /opt/bitnami/kafka/bin /opt/bitnami/scripts/kafka
for folder in '' /opt/bitnami/scripts/kafka; do
  ln -s $bin/flotilla-entrypoint "$folder/entrypoint.sh"
  ln -s /etc/kafka/docker/run "$folder/run.sh"
done

for tool in kafka-broker-api-versions kafka-cluster kafka-configs kafka-storage kafka-topics; do
  ln -s $bin/flotilla /usr/bin/$tool
done
for tool in /usr/bin/kafka-*; do
  for folder in /usr/bin /opt/kafka/bin /opt/bitnami/kafka/bin; do ln -s "$tool" "$folder/$(basename "$tool").sh"; done
done
