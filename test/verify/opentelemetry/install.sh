#!/bin/sh
# Installs OpenTelemetry with its instrumentation of kafkajs, and the command opentelemetry-modules, which prints where it is.
set -e
there=$TOOLS/opentelemetry
mkdir -p "$there" "$TOOLS/bin"
npm install --loglevel=error --ignore-scripts --save-exact --prefix "$there" \
  @opentelemetry/api@1.10.0 @opentelemetry/instrumentation-kafkajs@0.36.0 \
  @opentelemetry/context-async-hooks@3.2.0 @opentelemetry/core@3.2.0 @opentelemetry/sdk-trace@3.2.0
printf '#!/bin/sh\necho "%s/node_modules"\n' "$there" > "$TOOLS/bin/opentelemetry-modules"
chmod +x "$TOOLS/bin/opentelemetry-modules"
