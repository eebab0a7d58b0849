#!/bin/sh
# install.sh LIBRARY installs the command members-LIBRARY.
set -e
here=$(cd "$(dirname "$0")" && pwd)
there=$TOOLS/groups
mkdir -p "$there" "$TOOLS/bin"
case $1 in
  java)
    exec "$here/../install-java-program.sh" members-java groups 4.4 GroupMembers
    ;;
  librdkafka)
    python3 -m venv "$there/python"
    "$there/python/bin/pip" install -q confluent-kafka==2.16.2
    cp "$here/librdkafka_members.py" "$there"
    command="'$there/python/bin/python' '$there/librdkafka_members.py'"
    ;;
  franz-go)
    go build -C "$here/../clients/go" -buildvcs=false -o "$there/go-client"
    command="'$there/go-client' members"
    ;;
  platformatic)
    npm install --loglevel=error --save-exact --prefix "$there/$1" @platformatic/kafka@2.20.0
    cp "$here/node-members.mjs" "$there/$1"
    command="node '$there/$1/node-members.mjs' $1"
    ;;
  confluent-js)
    # Its install script downloads or compiles librdkafka. npm would not run it again for a package that is there.
    rm -rf "$there/confluent-js"
    # If it compiles, it uses the system's OpenSSL and zlib instead of downloading their sources.
    CKJS_LINKING=dynamic npm install --loglevel=error --save-exact --prefix "$there/$1" @confluentinc/kafka-javascript@1.11.1
    (cd "$there/$1" && node -e "import('@confluentinc/kafka-javascript').catch((error) => { console.error(error.message); process.exit(1); })")
    cp "$here/node-members.mjs" "$there/$1"
    command="node '$there/$1/node-members.mjs' $1"
    ;;
esac
printf '#!/bin/sh\nexec %s "$@"\n' "${command:?Unknown library $1}" > "$TOOLS/bin/members-$1"
chmod +x "$TOOLS/bin/members-$1"
