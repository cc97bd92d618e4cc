#!/bin/bash
# Runs the last stage of deploy/Dockerfile and the nodes of deploy/compose.yml with Debian's Docker, as a private daemon in a sandbox.
# No registry is used: a minimal Debian, this machine's .NET and the given build of Chirps.Silo replace the images that the stage starts from.
set -euo pipefail
DIR=$(realpath -m "${DOCKER_DIR:-${TMPDIR:-/tmp}/chirps-docker}")
DEPLOY=$(realpath "$(dirname "$0")/../../deploy")
source "$(dirname "$0")/sandbox.sh"
unset DOCKER_CONTEXT
export DOCKER_HOST=unix://$S/docker.sock DOCKER_CONFIG=$S/client DOCKER_BUILDKIT=0

compose() { docker-compose -f "$DEPLOY/compose.yml" "$@"; }
healthy() { [ "$(docker ps -q --filter health=healthy | wc -l)" = 3 ]; }

tools() {
  [ ! -e "$TOOLS/complete" ] || return 0
  micromamba create -q -y -p "$TOOLS" -c conda-forge 'docker-compose=2'
  unpack docker.io containerd runc tini debootstrap
  # The sandbox has no network, so the system already has the packages that the Dockerfile installs.
  DEBOOTSTRAP_DIR=$TOOLS/debian/usr/share/debootstrap unshare --mount debootstrap --variant=minbase --include=ca-certificates,libstdc++6 trixie "$TOOLS/root" > "$TOOLS/root.log"
  rm -f "$TOOLS"/root/etc/apt/sources.list "$TOOLS"/root/var/cache/apt/archives/*.deb
  touch "$TOOLS/complete"
}

# A line in the pipe `restart` restarts the daemon.
inside() {
  isolate
  echo "{ \"deprecated-key-path\": \"$S/key.json\" }" > daemon.json
  mkfifo restart
  while true; do
    dockerd --config-file daemon.json --host "$DOCKER_HOST" --group root --data-root "$S/data" --bridge none --iptables=false &>> log/dockerd.log &
    read -r < restart
    kill $!
    wait $! || true
    touch stopped
  done
}

build() {
  tar -C "$TOOLS/root" -c . | docker import - debian:trixie-slim
  tar -C "$(dirname "$(realpath "$(command -v dotnet)")")" -c --transform 's,^,usr/share/dotnet/,' dotnet host shared | docker import - mcr.microsoft.com/dotnet/aspnet:11.0
  tar -c --transform 's,^\.,app,;s,^image,src/deploy/image,' -C "$(realpath "$1")" . -C "$DEPLOY" image | docker import - localhost/build
  { echo 'FROM localhost/build AS build'; sed -n '/^FROM debian/,$p' "$DEPLOY/Dockerfile"; } | docker build -q --network none -t localhost/chirps:local -
}

check() {
  create
  trap 'status=$?; [ $status = 0 ] || { tail -n 5 "$S"/log/*.log; compose logs --tail 10; } || true; down' EXIT
  launch DOCKER_DIR="$DIR"
  await docker version
  build "$1"

  echo "== three nodes become healthy, and store a message"
  compose up -d --no-build node-1 node-2 node-3
  await healthy
  compose exec -T node-2 chirps publish orders tea

  echo "== the cost of the health check, and of the program"
  compose exec -T node-2 bash -c 'time bash /usr/local/bin/chirps-ready; time chirps status'

  echo "== they return with their data after a restart of Docker"
  echo > "$S/restart"
  await test -e "$S/stopped"
  await healthy
  compose exec -T node-3 chirps replay orders | grep tea

  echo "== they stop cleanly"
  compose stop
  [ "$(docker ps -aq --filter exited=0 | wc -l)" = 3 ] || fail "a node has failed: $(docker ps -a)"
  echo "passed with Docker $(docker version -f '{{.Server.Version}}') and Compose $(compose version --short)"
}

case ${1:-} in
  check) check "${2:?the folder with the built Chirps.Silo}" ;;
  tools | inside | down) "$1" ;;
  *) fail "usage: check PROGRAM_FOLDER | down" ;;
esac
