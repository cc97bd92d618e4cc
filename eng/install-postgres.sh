#!/usr/bin/env bash
# Installs the newest supported PostgreSQL from conda-forge, and prints the folder of its programs:
#   CHIRPS_TEST_POSTGRES=$(eng/install-postgres.sh) ./chirps test postgres
set -euo pipefail

version=18

# Not in the home directory, because the tests of root run the server as another user.
folder=${TMPDIR:-/tmp}/chirps-postgresql-$version-$(id -u)
[ ! -e "$folder" ] || [ -O "$folder" ] || { echo "PostgreSQL $version: $folder belongs to another user" >&2; exit 1; }

if [ ! -x "$folder/bin/postgres" ]; then
  command -v micromamba >/dev/null || { echo "PostgreSQL $version: micromamba is missing" >&2; exit 1; }
  micromamba create --yes --quiet --always-copy --prefix "$folder" --override-channels --channel conda-forge "postgresql=$version" >&2
fi
echo "$folder/bin"
