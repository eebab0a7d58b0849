#!/bin/sh
# Installs package managers and package linters, and the command package-tools, which prints where they are.
set -e
there=$TOOLS/package
mkdir -p "$there" "$TOOLS/bin"
npm install --loglevel=error --save-exact --prefix "$there" \
  npm11@npm:npm@11.19.1 npm@12.2.3 pnpm@12.31.0 yarn@1.22.22 @yarnpkg/cli-dist@4.19.0 bun@1.5.0 \
  publint@0.3.25 @arethetypeswrong/cli@0.18.6
printf '#!/bin/sh\necho "%s/node_modules"\n' "$there" > "$TOOLS/bin/package-tools"
chmod +x "$TOOLS/bin/package-tools"
