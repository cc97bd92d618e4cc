#!/usr/bin/env bash
# Builds today's worker of the fault suite against the last release, as artifacts/released/worker. The sources of the release come from the history
# of this repository. They stay in ~/.cache/chirps, so a later build compiles only the worker.
set -euo pipefail

root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
commit=22ba46e
cache=${XDG_CACHE_HOME:-$HOME/.cache}/chirps/released
source=$cache/source-$commit
worker=$root/test/Chirps.Faults.Worker

# The same Orleans as today's worker, as after an upgrade of Chirps alone.
orleans=$(dotnet msbuild "$worker" -getProperty:OrleansVersion)
built=$cache/worker-$commit-$orleans-$(cd "$worker" && find . -type f | sort | xargs cat | sha256sum | cut -c1-16)

fail() { printf 'released worker: %s\n' "$*" >&2; exit 1; }

mkdir -p "$cache" "$root/artifacts/released"
rm -f "$root/artifacts/released/worker"
exec 9>"$source.lock"
flock 9

if [ ! -d "$built" ]; then
  git -C "$root" cat-file -e "$commit^{commit}" 2>/dev/null || fail "this checkout lacks commit $commit; get it with: git fetch --unshallow"
  echo "released worker: building it against $commit" >&2
  if [ ! -d "$source" ]; then
    rm -rf "$source.new"
    mkdir "$source.new"
    git -C "$root" archive "$commit" | tar -x -C "$source.new"
    mv -T "$source.new" "$source"
  fi

  # The release gets the native library of this checkout, which is already built.
  architecture=$(uname -m | sed 's/x86_64/x64/; s/aarch64/arm64/')
  "$root/eng/quic/build.sh" "$architecture" "$source/artifacts/natives/linux-$architecture" 9>&-
  rm -rf "$source/test" "$built.new"
  mkdir "$source/test"
  cp -r "$worker" "$source/test"
  cp "$root/global.json" "$source"
  # The packages keep asking for their oldest Orleans, so only the worker's version is replaced.
  sed -i "0,/<OrleansVersion>[^<]*/s//<OrleansVersion>$orleans/" "$source/Directory.Packages.props"
  dotnet publish "$source/test/Chirps.Faults.Worker" -c Release --output "$built.new" --nologo -v quiet -p:RunAnalyzers=false -p:NuGetAudit=false -p:RollForward=Major >&2 9>&-
  mv -T "$built.new" "$built"
fi
ln -s "$built" "$root/artifacts/released/worker"
