#!/usr/bin/env bash
# Provides the program of each released version as artifacts/released/VERSION, for the tests that mix versions. Each is built once from the
# history of this repository, and cached in ~/.cache/chirps for all checkouts.
#   CHIRPS_PREPARED=FOLDER   unpacks FOLDER/released/COMMIT/node.tar.xz instead, where it exists: the published program in a folder named node
set -euo pipefail

root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
cache=${XDG_CACHE_HOME:-$HOME/.cache}/chirps/released
releases=(0.1:f7c4846 0.2:b00a7ae 0.3:22d2e36 0.4:d458cc1 0.5:e7503d1 0.6:22ba46e)

say() { printf 'released programs: %s\n' "$*" >&2; }
fail() { say "$*"; exit 1; }

[ "$(uname -sm)" = "Linux x86_64" ] || fail "0.1 and 0.2 run only on Linux on x64."
mkdir -p "$cache" "$root/artifacts/released"
work=$(mktemp -d "$cache/work.XXXXXX")
trap 'rm -rf "$work"' EXIT

build() {
  local version=$1 commit=$2 source=$work/source
  git -C "$root" cat-file -e "$commit^{commit}" 2>/dev/null || fail "this checkout lacks commit $commit of version $version; get it with: git fetch --unshallow"
  say "building $version from $commit"
  rm -rf "$source"
  mkdir "$source"
  git -C "$root" archive "$commit" | tar -x -C "$source"
  cp "$root/global.json" "$source"

  # The script of 0.3 cannot build its library with glibc 2.38 or newer. The library of this checkout has the same functions.
  [ "$version" != 0.3 ] || "$root/eng/quic/build.sh" x64 "$source/artifacts/natives/linux-x64"
  dotnet publish "$source/Chirps.Silo" -c Release --output "$work/node" --nologo -v quiet -p:RunAnalyzers=false -p:NuGetAudit=false >&2
}

for release in "${releases[@]}"; do
  version=${release%:*} commit=${release#*:}
  if [ ! -d "$cache/$commit" ]; then
    prepared=${CHIRPS_PREPARED:-}/released/$commit/node.tar.xz
    if [ -n "${CHIRPS_PREPARED:-}" ] && [ -e "$prepared" ]; then tar -xJf "$prepared" -C "$work"; else build "$version" "$commit"; fi

    if [ "$version" = 0.1 ] || [ "$version" = 0.2 ]; then
      [ -d "$cache/natives" ] || bash "$root/test/released/collect-natives.sh" "$cache/natives" || fail "$version needs ngtcp2 and GnuTLS of Debian 12, which apt could not download."
      ln -s ../natives "$work/node/natives"
    fi

    # Moved as a whole, so that the cache is never incomplete.
    mv -T "$work/node" "$cache/$commit"
  fi

  # The releases ask for .NET 10. They run on a later one where that is missing.
  config=$cache/$commit/Chirps.Silo.runtimeconfig.json
  grep -q rollForward "$config" || sed -i 's/"runtimeOptions": {/& "rollForward": "Major",/' "$config"
  ln -sfn "$cache/$commit" "$root/artifacts/released/$version"
done
