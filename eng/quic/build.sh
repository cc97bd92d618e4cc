#!/usr/bin/env bash
# build.sh x64|arm64 FOLDER: builds libchirps_quic.so, the native library of Chirps.Quic, from the sources of ngtcp2 and OpenSSL and from this folder.
# One file works on every Linux of a processor architecture, with glibc 2.25 or newer or with musl. FOLDER gets native/, licenses/, sources.txt, and the test
# programs smoke and smoke-musl. The result is cached in ~/.cache/chirps for all checkouts. docs/operations/native-library.md lists the tools and the variables.
# Exit code 3: the library cannot be built on this machine. Exit code 1: any other failure. The last line on stderr then states the reason.
set -euo pipefail

say() { printf 'native library: %s\n' "$*" >&2; }
fail() { say "$*"; reported=1; exit 1; }
unavailable() { say "$*"; reported=1; exit 3; }
has() { command -v "$1" >/dev/null; }

clean_up() {
  local status=$?
  [ -z "$work" ] || rm -rf "$work" 2>/dev/null || true
  [ "$status" -eq 0 ] || [ -n "$reported" ] || fail "The build ended with an unexpected error, which is shown above."
}

# Each file is replaced atomically, so that concurrent builds and running programs see a complete one. An up-to-date file is not touched: builds compare its time.
install_result() {
  local file temporary
  mkdir -p "$out"/{native,licenses}
  for file in licenses/{ngtcp2,openssl}.txt sources.txt smoke smoke-musl native/libchirps_quic.so; do
    ! cmp -s "$cached/$file" "$out/$file" 2>/dev/null || continue
    temporary=$(mktemp -u "$out/.new.XXXXXXXX")
    cp "$cached/$file" "$temporary"
    mv -f "$temporary" "$out/$file"
  done
}

# The result is moved into the cache as a whole, so that the cache is never incomplete. If another build was faster, its result stays.
cache_result() {
  local temporary=$cached.${work##*.}
  cp -r "$work/result" "$temporary"
  mv -T "$temporary" "$cached" 2>/dev/null || rm -rf "$temporary"
}

work='' reported=''
trap clean_up EXIT
[ $# -eq 2 ] || fail "The usage is: build.sh x64|arm64 FOLDER."
processor=$1 out=$2
[ "$(uname -s)" = Linux ] || unavailable "The library can only be built on Linux, and this system is $(uname -s)."
case "$processor" in
  x64) machine=x86_64 ;;
  arm64) machine=aarch64 ;;
  *) unavailable "The library can only be built for x64 and arm64, not for $processor." ;;
esac

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
cache=${XDG_CACHE_HOME:-${HOME:-/tmp}/.cache}/chirps
cached=$cache/quic-$(cat "$here"/* - <<<"${CC:-}${LIST:+ with all sources}${CHIRPS_SYMBOLS:+ with symbols}" | sha256sum | cut -c1-16)/$processor
if [ -e "$cached" ] && [ -z "${LIST:-}" ]; then install_result; exit 0; fi

# shellcheck source-path=SCRIPTDIR
{
  . "$here/sources.sh"
  . "$here/tools.sh"
  . "$here/compile.sh"
  . "$here/link.sh"
}
select_compiler
check_tools

# A concurrent build waits for this one and uses its result. Without flock, both compile.
mkdir -p "${cached%/*}" || unavailable "The cache $cache is not writable; set XDG_CACHE_HOME to a writable folder."
exec 9>"$cached.lock"
flock 9 2>/dev/null || true
if [ -e "$cached" ] && [ -z "${LIST:-}" ]; then install_result; exit 0; fi

work=$(mktemp -d)
mkdir -p "$work"/{openssl,ngtcp2,chirps,objects,result/{native,licenses}}
fetch ngtcp2
ngtcp2_archive=$archive ngtcp2_version=$version
fetch openssl
unpack "$archive" openssl
unpack "$ngtcp2_archive" ngtcp2
printf 'openssl %s\nngtcp2 %s\n' "$version" "$ngtcp2_version" >"$work/result/sources.txt"
cp "$work/openssl/LICENSE.txt" "$work/result/licenses/openssl.txt"
cp "$work/ngtcp2/COPYING" "$work/result/licenses/ngtcp2.txt"
cp "$here"/*.[ch] "$work/chirps"

say "compiling OpenSSL $version and ngtcp2 $ngtcp2_version for $processor with ${cc%% *}"
pushd "$work/openssl" >/dev/null
configure
if [ -n "${LIST:-}" ] || ! { compile fast && link_library; }; then
  # Another version of OpenSSL may need a source that is listed as unused, or have sources that cannot be combined.
  say "compiling every source of OpenSSL separately, which takes several minutes"
  compile plain && link_library || { tail -n 30 build.log >&2; fail "The library cannot be compiled with ${cc%% *}; the compiler's messages are above."; }
fi
check_imports
popd >/dev/null
[ -z "${LIST:-}" ] || list_unused >"$LIST"

cache_result
install_result
say "built $out/native/libchirps_quic.so"
