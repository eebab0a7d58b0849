#!/bin/sh
# install-java-program.sh COMMAND FOLDER PROFILE CLASS
# Makes COMMAND run CLASS with the libraries of PROFILE in FOLDER/pom.xml. FOLDER/CLASS.java is compiled if it exists.
# With an empty CLASS, the command takes the class as an argument.
set -e
command=$1 here=$(cd "$(dirname "$0")/$2" && pwd) profile=$3 class=$4
there=$TOOLS/$command
# These programs are short-lived and share a few cores with the brokers.
frugal='-XX:TieredStopAtLevel=1 -XX:+UseSerialGC'
mkdir -p "$there" "$TOOLS/bin"
MAVEN_OPTS="$MAVEN_OPTS $frugal" mvn -q -B -f "$here/pom.xml" -P "$profile" dependency:copy-dependencies \
  -DincludeScope=runtime -DoutputDirectory="$there/lib"
[ ! -e "$here/$class.java" ] || javac --release 25 -cp "$there/lib/*" -d "$there/classes" "$here/$class.java"
java="java -Xmx512m $frugal -Dorg.slf4j.simpleLogger.defaultLogLevel=warn -cp '$there/classes:$there/lib/*'"
printf '#!/bin/sh\nexec %s %s "$@"\n' "$java" "$class" > "$TOOLS/bin/$command"
chmod +x "$TOOLS/bin/$command"
