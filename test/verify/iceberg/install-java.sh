#!/bin/sh
# Installs Iceberg's library for Java, as the commands iceberg-catalog and iceberg-engine.
set -e
here=$(cd "$(dirname "$0")" && pwd)
there=$TOOLS/iceberg
mkdir -p "$there" "$TOOLS/bin"
rm -rf "$there/lib"
mvn -q -B -f "$here/pom.xml" dependency:copy-dependencies -DincludeScope=runtime -DoutputDirectory="$there/lib"
javac --release 25 -cp "$there/lib/*" -d "$there/classes" "$here"/*.java
java="exec java -Xmx512m --enable-native-access=ALL-UNNAMED -Dorg.slf4j.simpleLogger.defaultLogLevel=off -cp '$there/classes:$there/lib/*'"
printf '#!/bin/sh\n%s RestCatalog "$@"\n' "$java" > "$TOOLS/bin/iceberg-catalog"
printf '#!/bin/sh\n%s OtherEngine "$@"\n' "$java" > "$TOOLS/bin/iceberg-engine"
chmod +x "$TOOLS/bin/iceberg-catalog" "$TOOLS/bin/iceberg-engine"
