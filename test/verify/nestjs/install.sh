#!/bin/sh
# Installs NestJS with kafkajs, and the command nestjs-modules, which prints where they are.
set -e
there=$TOOLS/nestjs
mkdir -p "$there" "$TOOLS/bin"
npm install --loglevel=error --ignore-scripts --save-exact --prefix "$there" \
  @nestjs/common@12.9.0 @nestjs/core@12.9.0 @nestjs/microservices@12.8.0 kafkajs@2.2.4 reflect-metadata@0.2.2 rxjs@7.8.2
printf '#!/bin/sh\necho "%s/node_modules"\n' "$there" > "$TOOLS/bin/nestjs-modules"
chmod +x "$TOOLS/bin/nestjs-modules"
