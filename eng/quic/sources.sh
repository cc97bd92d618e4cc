# Fetches, verifies and unpacks the source archives for build.sh, which includes this file. The versions here were tested, and are checked by their SHA-256.
# Debian's source archives are the files that the projects sign and publish, so both places have the same ones.

archives=${SOURCES:-$cache/sources}
upstream=${UPSTREAM:-https://github.com}
# The machine's own mirror of Debian if it has one, otherwise the default.
mirror=${MIRROR:-$(grep -hsoE 'https?://[^ ]+/debian/?( |$)' /etc/apt/sources.list.d/*.sources /etc/apt/sources.list /etc/apt/sources.list.d/*.list | head -n 1 | tr -d ' ' || true)}
mirror=${mirror:-http://deb.debian.org/debian}

# Sets the tested version of a project, its SHA-256, its paths on Debian's mirrors and at the project, and its local file.
describe() {
  case "$1" in
    openssl)
      version=3.5.7 checksum=a8c0d28a529ca480f9f36cf5792e2cd21984552a3c8e4aa11a24aa31aeac98e8
      pool=pool/main/o/openssl/openssl_$version.orig.tar.gz release=openssl/openssl/releases/download/openssl-$version/openssl-$version.tar.gz ;;
    ngtcp2)
      version=1.24.0 checksum=7fa5ec2be0f0cbed8bc4ec89c0787dfa9d8ce678f1ed9477c52f30eb1a591207
      pool=pool/main/n/ngtcp2/ngtcp2_$version.orig.tar.xz release=ngtcp2/ngtcp2/releases/download/v$version/ngtcp2-$version.tar.xz ;;
  esac
  archive=$archives/${release##*/}
}

needs_download() {
  local name
  for name in openssl ngtcp2; do
    describe "$name"
    [ -e "$archive" ] || return 0
  done
  return 1
}

# fetch NAME: sets `archive` to a verified archive of the project, and `version` to its version.
fetch() {
  local name=$1 address status removed=''
  describe "$name"
  if [ -e "$archive" ]; then
    verify "$archive" "$archive" "delete that file or replace it with the published one"
    return
  fi

  say "fetching $name $version"
  for address in "$mirror/$pool" "$upstream/$release"; do
    status=$(download "$address" "$work/download")
    if [ "$status" = complete ]; then
      verify "$work/download" "$address" "set MIRROR to another mirror of Debian, or SOURCES to a folder with the published archive"
      # Other builds may read the folder at the same time, so the file gets its name when it is complete.
      mkdir -p "$archives"
      mv "$work/download" "$archive.${work##*.}"
      mv "$archive.${work##*.}" "$archive"
      return
    fi
    [ "$address $status" != "$mirror/$pool absent" ] || removed=1
  done

  [ -n "$removed" ] && fetch_successor "$name" \
    || unavailable "The sources of $name $version cannot be fetched from $mirror or $upstream; put ${release##*/} into a folder and set SOURCES to that folder."
}

# verify FILE ORIGIN ADVICE. A wrong checksum ends the build: another address or another version would hide it.
verify() {
  local actual
  actual=$(sha256sum <"$1")
  [ "${actual%% *}" = "$checksum" ] || fail "The SHA-256 of $2 is ${actual%% *} instead of $checksum; $3."
}

# download ADDRESS FILE: prints `complete`, `absent` (HTTP 404) or `failed`. An address without an answer costs five seconds.
download() {
  local response
  if has curl; then
    response=$(curl -fsL --connect-timeout 5 --speed-limit 1 --speed-time 30 --retry 2 --retry-max-time 4 -w 'HTTP/ %{http_code}' -o "$2" "$1")
  else
    response=$(wget -q --server-response --dns-timeout=5 --connect-timeout=5 --read-timeout=30 --tries=1 -O "$2" "$1" 2>&1)
  fi && echo complete && return
  if grep -qE 'HTTP/[0-9.]* 404' <<<"$response"; then echo absent; else echo failed; fi
}

# Mirrors remove a version when the next one is published. This takes the closest later version, which apt verifies with Debian's signatures.
fetch_successor() {
  local name=$1 keyring=/usr/share/keyrings/debian-archive-keyring.gpg suite candidate apt
  has apt-get && [ -e "$keyring" ] || return 1
  mkdir -p "$work"/apt/{lists,cache/archives,parts}/partial
  for suite in stable stable-backports testing unstable; do echo "deb-src [signed-by=$keyring] $mirror $suite main"; done >"$work/apt/sources.list"
  apt=(-qq -o Dir::Etc::sourcelist="$work/apt/sources.list" -o Dir::Etc::sourceparts="$work/apt/parts" -o Dir::State::lists="$work/apt/lists"
    -o Dir::State::status=/dev/null -o Dir::Cache="$work/apt/cache" -o APT::Sandbox::User="$(id -un)" -o Acquire::Languages=none -o Acquire::Retries=0)
  # A suite that the mirror lacks, or whose key this machine lacks, is left out.
  apt-get "${apt[@]}" update >/dev/null 2>&1 || true
  for candidate in $(apt-cache "${apt[@]}" showsrc "$name" 2>/dev/null | awk '$1 == "Version:" { print $2 }' | sort -uV); do
    dpkg --compare-versions "${candidate%-*}" gt "$version" || continue
    (cd "$work/apt" && LC_ALL=C apt-get "${apt[@]}" source --download-only "$name=$candidate" >"$work/apt/log" 2>&1) || {
      ! grep -qi 'hash sum mismatch' "$work/apt/log" || fail "The checksum of $name $candidate from $mirror differs from the one that Debian signed."
      continue
    }
    say "the mirror no longer has $name $version; using ${candidate%-*}, which is not tested with Chirps"
    version=${candidate%-*}
    archive=$(echo "$work/apt/${name}_$version".orig.tar.?z)
    return 0
  done
  return 1
}

# unpack ARCHIVE NAME. OpenSSL's tests and manuals, which are most of its archive, are left out.
unpack() {
  tar -xf "$1" -C "$work/$2" --strip-components=1 --no-same-owner --anchored --no-wildcards-match-slash --exclude='*/'{apps,demos,doc,fuzz,test,tests} \
    || fail "The archive $1 cannot be unpacked."
}
