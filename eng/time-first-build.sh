#!/usr/bin/env bash
# time-first-build.sh [COMMIT]: measures the first command of a new user, from a new clone with empty caches, for HEAD and then for COMMIT.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# Prints the seconds until the program has answered.
measure() {
  local folder start
  folder=$(mktemp -d -p "$work")
  git clone -q "$root" "$folder/clone"
  git -C "$folder/clone" checkout -q --detach "$(git -C "$root" rev-parse "$1")"
  start=$SECONDS

  # A compiler server or an MSBuild node from an earlier build would already be warm.
  SharedCompilationId=chirps-${folder##*.} MSBUILDDISABLENODEREUSE=1 NUGET_PACKAGES=$folder/packages NUGET_HTTP_CACHE_PATH=$folder/http XDG_CACHE_HOME=$folder/cache \
    "$folder/clone/chirps" --version >&2 || return
  echo $((SECONDS - start))
}

today=$(measure HEAD)
echo "HEAD: $today s"
[ $# -gt 0 ] || exit 0
former=$(measure "$1")
echo "$1: $former s; HEAD takes $((100 * today / former)) % of that"
