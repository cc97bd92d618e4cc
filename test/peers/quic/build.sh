#!/usr/bin/env bash
# Builds the programs that `./chirps bench transport peers` measures beside Chirps.Quic, into artifacts/peers. Needs cargo, cmake and go.
#   CHIRPS_PREPARED=FOLDER   unpacks FOLDER/peers/quic/NAME.xz instead, where all four exist
set -euo pipefail

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
out=$here/../../../artifacts/peers
prepared=${CHIRPS_PREPARED:-}/peers/quic
mkdir -p "$out"

if [ -n "${CHIRPS_PREPARED:-}" ] && ls "$prepared"/{quinn,s2n,tls,go}.xz >/dev/null 2>&1; then
  for name in quinn s2n tls go; do
    xz -dc "$prepared/$name.xz" >"$out/$name"
    chmod +x "$out/$name"
  done
  exit
fi

missing=()
for tool in cargo cmake go; do command -v "$tool" >/dev/null || missing+=("$tool"); done
[ ${#missing[@]} -eq 0 ] || { echo "peers: missing: ${missing[*]}. On Debian and Ubuntu: apt install cargo cmake golang" >&2; exit 2; }

cargo build --release --locked --manifest-path "$here/rust/Cargo.toml" --target-dir "$out/cargo"
cp "$out"/cargo/release/{quinn,s2n,tls} "$out"

# go records checksums beside go.mod, so it gets a copy.
cp "$here/go/go.mod" "$out/go.mod"
go build -C "$here/go" -mod=mod -modfile "$out/go.mod" -o "$out/go" .
