#!/bin/sh
# pack-release.sh COMMIT builds that commit's package. The command release-COMMIT prints the path of its tarball.
set -e
there=$TOOLS/release-$1
rm -rf "$there"
mkdir -p "$there/source" "$TOOLS/bin"
git archive --output "$there/source.tar" "$1"
tar -xf "$there/source.tar" -C "$there/source"
(cd "$there/source" && npm pack --loglevel=error --pack-destination "$there")
rm -r "$there/source" "$there/source.tar"
printf '#!/bin/sh\necho "%s"\n' "$there"/*.tgz > "$TOOLS/bin/release-$1"
chmod +x "$TOOLS/bin/release-$1"
