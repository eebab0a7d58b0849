#!/bin/sh
# Installs BullMQ and Debian's Redis into the folder $1. The packages are only unpacked, so no service starts.
set -eu
mkdir -p "$1"
cd "$1"
apt-get download redis-server redis-tools libjemalloc2 liblzf1 libatomic1
for package in *.deb; do dpkg-deb -x "$package" . && rm "$package"; done
npm install --prefix . --loglevel=error --no-audit bullmq@6 ioredis@6
printf '#!/bin/sh\nLD_LIBRARY_PATH="%s" exec "%s/usr/bin/redis-server" "$@"\n' "$(echo "$PWD"/usr/lib/*-linux-gnu)" "$PWD" > redis-server
chmod +x redis-server
