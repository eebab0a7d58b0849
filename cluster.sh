#!/usr/bin/env bash
# `flotilla local` for a clone: installs dependencies and builds first if needed. See ./cluster.sh help.
set -euo pipefail

root=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
fail() { echo "cluster.sh: $*" >&2; exit 1; }

command -v node >/dev/null || fail "Node.js 26 or newer is needed, but there is no node in PATH"

installed="$root/node_modules/.package-lock.json"
lock="$root/package-lock.json"
built="$root/dist/.built"

install() {
  command -v npm >/dev/null || fail "npm is needed to install dependencies, but it is not in PATH"
  echo "Installing dependencies (npm ci) ..." >&2
  (cd "$root" && npm ci --include=dev --loglevel=error >&2) || fail "Installing dependencies failed"
  touch "$installed"
}

build() {
  echo "Building ..." >&2
  # Take the timestamp before the build, so that files changed during it trigger another build.
  mkdir -p "$root/dist"
  touch "$built.next"
  (cd "$root" && node --import tsx scripts/bundle.ts >&2 && node --import tsx scripts/precompile.ts >&2) || fail "The build failed"
  mv "$built.next" "$built"
}

up_to_date() {
  [ -e "$built" ] && [ -z "$(find "$root/src" "$root/scripts" "$root"/tsconfig*.json "$root/package.json" \
    \( -name '*.ts' -o -name '*.cts' -o -name '*.tsx' -o -name '*.css' -o -name '*.html' -o -name '*.json' \) ! -name '*.test.ts' -newer "$built" -print -quit)" ]
}

# A second cluster.sh waits for the first one's build. It takes over the lock if the holder has died.
with_lock() {
  local holder="$root/.flotilla-build" waited=0
  until mkdir "$holder" 2>/dev/null; do
    local pid
    pid=$(cat "$holder/pid" 2>/dev/null || true)
    if { [ -n "$pid" ] && ! kill -0 "$pid" 2>/dev/null; } || [ $waited -ge 6000 ]; then rm -rf "$holder"; fi
    sleep 0.1
    waited=$((waited + 1))
  done
  echo $$ >"$holder/pid"
  trap 'rm -rf "$root/.flotilla-build"' EXIT
  "$@"
  rm -rf "$holder"
  trap - EXIT
}

# Tests set FLOTILLA_NO_INSTALL, because npm ci would delete the modules that they are running from.
needs_install() {
  [ -z "${FLOTILLA_NO_INSTALL:-}" ] && { [ ! -e "$installed" ] || [ "$lock" -nt "$installed" ]; }
}

prepare() {
  if needs_install; then install; fi
  up_to_date || build
}

# Commands that start no broker must work while the source is being edited.
any_build_serves() {
  [[ $1 =~ ^(stop|kill|pause|resume|status|logs|wipe)$ && -e $root/dist/scripts/cluster.js ]]
}

# An installed package is already built.
if [[ -d $root/src && $root != */node_modules/* ]] && ! any_build_serves "${1:-}"; then
  if needs_install || ! up_to_date; then with_lock prepare; fi
fi

exec node "$root/dist/scripts/cluster.js" "$@"
