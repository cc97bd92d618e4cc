#!/usr/bin/env bash
# collect-natives.sh FOLDER: the native libraries that nodes of 0.1.0 and 0.2.0 need, into FOLDER: ngtcp2 and GnuTLS with all they need, Debian 12's own files
# for x64. Needs apt and access to a mirror, but no root; the machine's packages and apt configuration stay as they are.
set -euo pipefail

readonly packages=(libngtcp2-16 libngtcp2-crypto-gnutls8 libgnutls30 libgmp10 libnettle8 libhogweed6 libunistring2 libidn2-0 libtasn1-6 libffi8 libp11-kit0)
readonly keyring=/usr/share/keyrings/debian-archive-keyring.gpg

out=$(mkdir -p "$(dirname "$1")" && cd "$(dirname "$1")" && pwd)/$(basename "$1")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

mirror=$(cat /etc/apt/sources.list.d/*.sources /etc/apt/sources.list /etc/apt/sources.list.d/*.list 2>/dev/null \
  | grep -oE 'https?://[^ ]+/debian/?( |$)' | head -n 1 | tr -d ' ' || true)
mirror=${mirror:-http://deb.debian.org/debian}
mkdir -p "$work"/apt/{lists,cache,parts}/partial
for suite in bookworm bookworm-updates bookworm-backports; do echo "deb [signed-by=$keyring] $mirror $suite main"; done >"$work/apt/sources.list"
echo "deb [signed-by=$keyring] ${mirror%/}-security bookworm-security main" >>"$work/apt/sources.list"
apt() {
  apt-get -qq -o Dir::Etc::sourcelist="$work/apt/sources.list" -o Dir::Etc::sourceparts="$work/apt/parts" -o Dir::Etc::preferencesparts="$work/apt/parts" \
    -o Dir::State::lists="$work/apt/lists" -o Dir::State::status=/dev/null -o Dir::Cache="$work/apt/cache" -o APT::Architecture=amd64 -o APT::Architectures=amd64 \
    -o APT::Sandbox::User="$(id -un)" -o Acquire::IndexTargets::deb::DEP-11::DefaultEnabled=false -o Acquire::Languages=none "$@"
}
cd "$work"
apt update
apt download "${packages[@]}"
for package in ./*.deb; do dpkg-deb -x "$package" root; done

# Under the names that the loader asks for, and complete or not at all.
for file in root/usr/lib/x86_64-linux-gnu/lib*.so.*; do [ -L "$file" ] && cp -L "$file" "$work/apt/cache/"; done
rm -rf "$out.new"
mkdir "$out.new"
mv "$work"/apt/cache/lib*.so.* "$out.new"
rm -rf "$out"
mv "$out.new" "$out"
