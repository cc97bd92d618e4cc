#!/bin/bash
# A one-node Kubernetes in a sandbox. Its kubelet asks for no authentication, so use it only for tests. docs/contributors/testing.md has the commands.
set -euo pipefail
DIR=$(realpath -m "${KUBE_DIR:-${TMPDIR:-/tmp}/chirps-kube}")
NODE=10.244.0.1
source "$(dirname "$0")/sandbox.sh"

kube() (run kubectl --kubeconfig "$S/kubeconfig" --cache-dir "$S/cache" "$@")
images() { ctr -a "$S/containerd.sock" -n k8s.io images "$@"; }

tools() {
  [ -e "$TOOLS/complete" ] && return
  apt-get update -qq || true
  apt-get install -y -qq -o DPkg::Lock::Timeout=300 --no-install-recommends --no-upgrade iptables iproute2 libseccomp2 openssl procps
  micromamba create -q -y -p "$TOOLS" -c conda-forge kubernetes-server=1.34 kubernetes-node=1.34 kubernetes-client=1.34 etcd coredns
  unpack containerd runc containernetworking-plugins busybox-static
  touch "$TOOLS/complete"
}

configure() {
  local token; token=$(openssl rand -hex 16)
  echo "$token,admin,admin,system:masters" > tokens
  openssl genrsa -out accounts.key 2048 2>/dev/null
  cat > kubeconfig <<END
{ apiVersion: v1, kind: Config, current-context: one, contexts: [{ name: one, context: { cluster: one, user: admin } }],
  clusters: [{ name: one, cluster: { server: "https://$NODE:6443", certificate-authority: "$S/certs/apiserver.crt" } }],
  users: [{ name: admin, user: { token: "$token" } }] }
END
  sed -i '1i ---' kubeconfig
  cat > containerd.toml <<END
version = 2
disabled_plugins = ["io.containerd.internal.v1.opt", "io.containerd.snapshotter.v1.aufs"]
grpc.address = "$S/containerd.sock"
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "localhost/pause:local"
restrict_oom_score_adj = true
cni = { bin_dir = "$TOOLS/debian/usr/lib/cni", conf_dir = "$S/cni" }
END
  cat > cni/pods.conflist <<END
{ "cniVersion": "0.4.0", "name": "pods", "plugins": [{ "type": "bridge", "bridge": "pods", "isDefaultGateway": true, "hairpinMode": true,
  "ipam": { "type": "host-local", "subnet": "10.244.0.0/24" } }] }
END
  cat > kubelet.yaml <<END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
containerRuntimeEndpoint: unix://$S/containerd.sock
authentication: { anonymous: { enabled: true }, webhook: { enabled: false } }
authorization: { mode: AlwaysAllow }
featureGates: { KubeletInUserNamespace: true }
cgroupRoot: /pods
oomScoreAdj: 0
failSwapOn: false
evictionHard: { memory.available: "0%" }
imageGCHighThresholdPercent: 100
volumePluginDir: /var/lib/kubelet/volume-plugins
clusterDNS: [$NODE]
clusterDomain: cluster.local
resolvConf: ""
END
  # Answers are cached for 30 s, as in most clusters.
  cat > Corefile <<END
cluster.local in-addr.arpa {
  kubernetes {
    kubeconfig $S/kubeconfig one
    ttl 30
  }
  cache 30
}
. {
  template ANY ANY {
    rcode NXDOMAIN
  }
}
END
}

inside() {
  isolate
  ip link add pods address 02:00:00:00:00:01 type bridge
  ip address add $NODE/24 dev pods
  ip link set pods up
  ip route add 10.96.0.0/16 dev pods
  start() { "$@" &> "log/$1.log" & }
  start containerd --config containerd.toml
  start etcd --data-dir etcd --unsafe-no-fsync
  start kube-apiserver --etcd-servers http://127.0.0.1:2379 --cert-dir certs --advertise-address $NODE --service-cluster-ip-range 10.96.0.0/16 \
    --watch-cache=false --token-auth-file tokens --authorization-mode RBAC --kubelet-preferred-address-types InternalIP \
    --service-account-issuer https://kubernetes.default.svc --service-account-key-file accounts.key --service-account-signing-key-file accounts.key
  await kubectl --kubeconfig kubeconfig --cache-dir cache get --raw /readyz
  start kube-controller-manager --kubeconfig kubeconfig --leader-elect=false --secure-port 0 --flex-volume-plugin-dir /var/lib/kubelet/volume-plugins \
    --service-account-private-key-file accounts.key --root-ca-file certs/apiserver.crt --node-monitor-grace-period 10m
  start kube-scheduler --kubeconfig kubeconfig --leader-elect=false --secure-port 0
  start kubelet --kubeconfig kubeconfig --config kubelet.yaml --node-ip $NODE
  start kube-proxy --kubeconfig kubeconfig --cluster-cidr 10.244.0.0/24 --oom-score-adj 0 \
    --conntrack-max-per-core 0 --conntrack-tcp-timeout-established 0 --conntrack-tcp-timeout-close-wait 0
  start coredns -conf Corefile
  wait
}

up() {
  create
  mkdir "$S"/{cni,pause} && (cd "$S" && configure)
  launch KUBE_DIR="$DIR"
  await kube get serviceaccount default
  cp "$TOOLS"/debian/bin/busybox "$S/pause/sleep"
  load "$S/pause" localhost/pause:local /sleep inf
  {
    echo 'apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: { name: local, annotations: { storageclass.kubernetes.io/is-default-class: "true" } }
provisioner: kubernetes.io/no-provisioner'
    for i in $(seq 20); do
      mkdir -p "$S/volumes/$i"
      echo "---
apiVersion: v1
kind: PersistentVolume
metadata: { name: volume-$i }
spec: { storageClassName: local, capacity: { storage: 10Gi }, accessModes: [ReadWriteOnce], local: { path: $S/volumes/$i },
  nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions: [{ key: kubernetes.io/hostname, operator: Exists }] }] } } }"
    done
  } | kube create -f - > /dev/null
  await kube wait --for condition=Ready node/node --timeout 1s
  kube get nodes
}

# A tar is an image archive (docker save, or OCI). A directory becomes an image of one layer; further words are its entry point.
load() {
  local from=$1 tag=$2 t entry=; shift 2
  if [ -f "$from" ]; then images import --index-name "$tag" "$from" > /dev/null; return; fi
  t=$(mktemp -d -p "$S")
  tar -C "$from" --numeric-owner -cf "$t/layer.tar" .
  [ $# = 0 ] || entry=$(printf '"%s",' "$@")
  echo "{\"os\":\"linux\",\"architecture\":\"$(dpkg --print-architecture)\",\"config\":{\"Entrypoint\":[${entry%,}]},
    \"rootfs\":{\"type\":\"layers\",\"diff_ids\":[\"sha256:$(sha256sum < "$t/layer.tar" | cut -d' ' -f1)\"]}}" > "$t/config.json"
  echo "[{\"Config\":\"config.json\",\"RepoTags\":[\"$tag\"],\"Layers\":[\"layer.tar\"]}]" > "$t/manifest.json"
  tar -C "$t" -c manifest.json config.json layer.tar | images import - > /dev/null
  rm -r "$t"
}

# Makes an image of a .NET program, with this machine's runtime and libraries: image FOLDER TAG ENTRYPOINT...
image() {
  local root=$S/root dotnet files
  dotnet=$(dirname "$(realpath "$(command -v dotnet)")")
  mkdir -p "$root"/{dotnet,usr/bin} && mkdir -m 1777 "$root/tmp"
  cp -r "$dotnet"/{dotnet,host,shared} "$root/dotnet"
  cp -r "$1" "$root/app"
  cp "$(dirname "$0")/worker.sh" "$root"
  cp /bin/{bash,sed} /usr/bin/{env,tail} "$root/usr/bin"
  files=$(ldconfig -p | grep -oE '/\S+/lib(ssl|icuuc|icui18n)\.so\.[0-9]+$')
  files+=" $({ ldd $files "$root"/usr/bin/* "$dotnet"/shared/*/*/*.so 2> /dev/null || true; } | grep -oP '/\S+(?= \(0x)')"
  cp -L --parents $(printf '%s\n' $files | sort -u) "$root"
  chmod -R a+rX "$root"
  load "$root" "${@:2}"
  rm -r "$root"
}

# Runs a cluster with the images of the tests until standard input has a line or ends, so that it cannot outlive them: serve CHIRPS_FOLDER WORKER_FOLDER
serve() {
  down
  trap down EXIT
  up
  image "$1" localhost/chirps:local /usr/bin/env Chirps__Mesh__DataDirectory=/var/lib/chirps DOTNET_EnableWriteXorExecute=0 /dotnet/dotnet /app/Chirps.Silo.dll run
  image "$2" localhost/app:local /usr/bin/bash /worker.sh
  echo "the cluster is ready"
  read -r || true
}

case ${1:-} in
  up | down | inside) "$1" ;;
  load | image | serve | run) "$@" ;;
  kubectl) shift; kube "$@" ;;
  *) fail "usage: up | load DIR_OR_TAR TAG [ENTRYPOINT...] | image FOLDER TAG ENTRYPOINT... | kubectl ARGUMENTS... | run COMMAND... | down" ;;
esac
