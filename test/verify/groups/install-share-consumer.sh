#!/bin/sh
# install-share-consumer.sh LIBRARY installs the command share-LIBRARY.
set -e
here=$(cd "$(dirname "$0")" && pwd)
there=$TOOLS/groups
[ "$1" != java ] || exec "$here/../install-java-program.sh" share-java groups 4.4 ShareWorker
"$here/install.sh" "$1"
cp "$here/librdkafka_share.py" "$there"
case $1 in
  librdkafka) command="'$there/python/bin/python' '$there/librdkafka_share.py'" ;;
  franz-go) command="'$there/go-client' share" ;;
esac
printf '#!/bin/sh\nexec %s "$@"\n' "${command:?Unknown library $1}" > "$TOOLS/bin/share-$1"
chmod +x "$TOOLS/bin/share-$1"
