#!/bin/sh
# Installs kafka-class, which runs a Kafka tool by class name, and kafka-python, which predates SaslAuthenticate.
set -e
here=$(cd "$(dirname "$0")" && pwd)
there=$TOOLS/kafka
mkdir -p "$there" "$TOOLS/bin"
mvn -q -B -f "$here/pom.xml" dependency:copy-dependencies -DoutputDirectory="$there/lib"
python3 -m venv "$there/python"
"$there/python/bin/pip" install -q kafka-python==2.0.2 six==1.17.0
printf '#!/bin/sh\nexec "%s/python/bin/python" "%s/old_client.py" "$@"\n' "$there" "$here" > "$TOOLS/bin/kafka-python"
printf '#!/bin/sh\nexec java -Xmx256m -cp "%s/lib/*" "$@"\n' "$there" > "$TOOLS/bin/kafka-class"
chmod +x "$TOOLS/bin/kafka-class" "$TOOLS/bin/kafka-python"
