#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Creates the certificates and passwords for kubernetes.yaml or fly/fly.toml, and installs them. See --help.
#
# Secrets travel only through files, pipes and shell builtins, so that they never appear in a process's arguments.
set -euo pipefail
set +x
umask 077
export LC_ALL=C

readonly CA_DAYS=3650 CERTIFICATE_DAYS=365
# Created by the first run, and never replaced.
readonly KEPT=(clients-ca.pem clients-ca.key peers-ca.pem peers-ca.key admin.password app.password metrics-token)

usage() {
  cat <<END
Usage: $0 kubernetes NAMESPACE [OPTION]...
       $0 fly APP [OPTION]...

Creates the CAs, certificates, passwords and metrics token of a Belfry cluster, and installs
them with kubectl (in its current context) or fly. Later runs keep the CAs, passwords and token,
and renew the certificates for $CERTIFICATE_DAYS days.

  --dir DIRECTORY  where the files are kept; use one directory per cluster
                   (default: secrets/kubernetes-NAMESPACE or secrets/fly-APP, next to this script)
  --name HOST      another host name for the nodes' certificate; repeatable, and kept for later runs
  --client APP     fly only: also set BELFRY_URL and BELFRY_CA in this application; repeatable
  --replace        overwrite installed secrets that came from another directory
END
}

fail() {
  echo "${0##*/}: $1" >&2
  exit "${2:-1}"
}

misuse() { fail "$1; see --help" 2; }

check_label() {
  [[ $2 =~ ^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$ ]] ||
    misuse "$1 \"$2\" must have at most 63 lowercase letters, digits and inner hyphens"
}

check_host() {
  [[ $1 =~ ^(\*\.)?([A-Za-z0-9-]+\.)*[A-Za-z][A-Za-z0-9-]*$ ]] || misuse "\"$1\" is not a host name"
}

parse_arguments() {
  platform='' target='' dir='' names='' clients='' replace=false
  while (($#)); do
    case $1 in
      -h | --help) usage; exit ;;
      --replace) replace=true ;;
      --dir | --name | --client)
        [[ ${2:-} && $2 != -* ]] || misuse "$1 needs a value"
        case $1 in
          --dir) dir=${2%/} ;;
          --name) check_host "$2"; names+=$2$'\n' ;;
          --client) check_label "the app" "$2"; clients+=" $2" ;;
        esac
        shift ;;
      -*) misuse "unknown option \"$1\"" ;;
      *)
        if [[ ! $platform ]]; then platform=$1
        elif [[ ! $target ]]; then target=$1
        else misuse "unexpected argument \"$1\""
        fi ;;
    esac
    shift
  done
  case $platform in
    kubernetes)
      tool=kubectl
      [[ $target ]] || misuse "the namespace is missing"
      check_label "the namespace" "$target"
      [[ ! $clients ]] || misuse "--client applies only to fly" ;;
    fly)
      tool=fly
      [[ $target ]] || misuse "the app is missing"
      check_label "the app" "$target"
      [[ "$clients " != *" $target "* ]] || misuse "--client must name another app than the cluster's" ;;
    '') misuse "the platform is missing: kubernetes or fly" ;;
    *) misuse "unknown platform \"$platform\": use kubernetes or fly" ;;
  esac
  : "${dir:=$(dirname "$0")/secrets/$platform-$target}"
}

# ---- Files

# openssl reports its progress on stderr, so show that only after a failure.
quietly() {
  local said
  said=$("$@" 2>&1) || fail "$1 $2 failed: $said"
}

# Writes NAME.key and NAME.pem to $work. Usage: certificate NAME DAYS EXTENSIONS SIGNING_OPTION...
certificate() {
  local name=$1 days=$2 extensions=$3
  shift 3
  printf '[req]\nprompt=no\ndistinguished_name=name\n[name]\nO=Belfry\nOU=%s\nCN=belfry %s\n' "$target" "$name" \
    >"$work/request.cnf"
  printf 'subjectKeyIdentifier=hash\n%s\n' "$extensions" >"$work/extensions.cnf"
  quietly openssl ecparam -genkey -name prime256v1 -noout -out "$work/$name.key"
  quietly openssl req -new -config "$work/request.cnf" -key "$work/$name.key" -out "$work/request.pem"
  quietly openssl x509 -req -sha256 -in "$work/request.pem" -days "$days" -set_serial "0x$(openssl rand -hex 16)" \
    -extfile "$work/extensions.cnf" -out "$work/$name.pem" "$@"
}

# Usage: issue NAME CA USAGES ALTERNATIVE_NAMES
issue() {
  certificate "$1" "$CERTIFICATE_DAYS" "basicConstraints=critical,CA:FALSE
keyUsage=critical,digitalSignature
authorityKeyIdentifier=keyid
extendedKeyUsage=$3
subjectAltName=$4" -CA "$dir/$2.pem" -CAkey "$dir/$2.key"
  quietly openssl verify -CAfile "$dir/$2.pem" "$work/$1.pem"
}

is_new() { [[ ! -e $dir || (-d $dir && ! $(ls -A "$dir")) ]]; }

check_directory() {
  local file
  for file in "${KEPT[@]}" cluster; do
    [[ -s $dir/$file ]] ||
      fail "$dir/$file is missing or empty; restore it, or pass a new directory with --dir"
  done
  [[ $(<"$dir/cluster") == "$platform $target" ]] ||
    fail "$dir belongs to \"$(<"$dir/cluster")\"; each cluster needs its own directory"
  # A fast hash protects only long random passwords, and URLs take these characters unescaped.
  for file in "$dir"/*.password "$dir/metrics-token"; do
    [[ $(<"$file") =~ ^[A-Za-z0-9_-]{32,}$ ]] ||
      fail "$file must have at least 32 random letters and digits; create them with: openssl rand -hex 32"
  done
}

create_kept_files() {
  local name
  for name in clients-ca peers-ca; do
    certificate "$name" "$CA_DAYS" $'basicConstraints=critical,CA:TRUE,pathlen:0\nkeyUsage=critical,keyCertSign,cRLSign' \
      -signkey "$work/$name.key"
  done
  for name in admin.password app.password metrics-token; do
    openssl rand -hex 32 >"$work/$name"
  done
  echo "$platform $target" >"$work/cluster"
  for name in "${KEPT[@]}" cluster; do mv "$work/$name" "$dir"; done
}

# All nodes share one certificate. Clients verify a node that they have learned by the name that they were given, and the
# wildcard keeps a node from advertising one of these names as its own (docs/operate/tls.md).
renew_certificates() {
  local hosts host alternatives=IP:127.0.0.1,IP:::1
  if [[ $platform == kubernetes ]]; then
    hosts=(belfry "belfry.$target"{,.svc,.svc.cluster.local} "*.belfry-nodes.$target.svc"{,.cluster.local})
  else
    hosts=({,'*.','*.nearest.of.','*.process.','*.vm.'}"$target.internal")
  fi
  touch "$dir/names"
  printf %s "$names" | sort -u - "$dir/names" >"$work/names"
  while read -r host; do
    [[ $host ]] || continue
    check_host "$host"
    hosts+=("$host")
  done <"$work/names"
  for host in "${hosts[@]}" localhost; do alternatives+=,DNS:$host; done
  issue node clients-ca serverAuth "$alternatives"
  issue peer peers-ca serverAuth,clientAuth DNS:belfry-peer
  mv "$work"/{names,node.pem,node.key,peer.pem,peer.key} "$dir"
}

# security.password_file, with a line for each USER.password.
hash_passwords() {
  local file hash
  for file in "$dir"/*.password; do
    hash=$(printf %s "$(<"$file")" | openssl dgst -sha256 -r)
    printf '%s:%s\n' "$(basename "$file" .password)" "${hash%% *}"
  done >"$work/passwords"
  mv "$work/passwords" "$dir"
}

# Usage: url USER HOST
url() { printf 'belfrys://%s:%s@%s:7450' "$1" "$(<"$dir/$1.password")" "$2"; }

# ---- Kubernetes

kubernetes_has_other_secrets() {
  local installed
  installed=$(kubectl get secret belfry-peer-tls --namespace "$target" --ignore-not-found \
    --output 'jsonpath={.metadata.name}:{.data.ca\.crt}') || fail "kubectl cannot read the secrets of \"$target\""
  [[ ${installed%:} ]] && { is_new || [[ ${installed#*:} != "$(openssl base64 -A -in "$dir/peers-ca.pem")" ]]; }
}

# Usage: kubernetes_secret NAME KEY=FILE...
kubernetes_secret() {
  local entry
  printf -- '---\napiVersion: v1\nkind: Secret\nmetadata:\n  name: %s\n' "$1"
  printf '  labels: {app.kubernetes.io/name: belfry}\ndata:\n'
  shift
  for entry; do
    printf '  %s: "' "${entry%%=*}"
    openssl base64 -A -in "${entry#*=}" | tr -d '\n'
    printf '"\n'
  done
}

kubernetes_install() {
  # Without line ends, because applications read these from variables.
  url app "belfry.$target.svc" >"$work/url"
  printf %s "$(<"$dir/app.password")" >"$work/password"
  {
    kubernetes_secret belfry-peer-tls tls.crt="$dir/peer.pem" tls.key="$dir/peer.key" ca.crt="$dir/peers-ca.pem"
    kubernetes_secret belfry-tls tls.crt="$dir/node.pem" tls.key="$dir/node.key" ca.crt="$dir/clients-ca.pem"
    kubernetes_secret belfry-logins passwords="$dir/passwords" admin.password="$dir/admin.password" \
      metrics-token="$dir/metrics-token"
    kubernetes_secret belfry-app url="$work/url" password="$work/password" ca.crt="$dir/clients-ca.pem"
  } >"$work/secrets.yaml"
  # A client-side apply would copy the secrets into an annotation.
  kubectl apply --namespace "$target" --server-side --force-conflicts --filename - <"$work/secrets.yaml" ||
    fail "kubectl could not install the secrets; fix the cause and run this command again"
  echo "Installed the secrets. Running nodes load the new certificates by themselves."
}

# ---- Fly.io

# Fly.io reveals only the names of secrets, so the name of one secret identifies the CA of all.
fly_marker() { echo "CA_ID_$(openssl dgst -sha256 -r <"$dir/peers-ca.pem" | cut -c -16 | tr a-f A-F)"; }

# Also sets other_markers.
fly_has_other_secrets() {
  local installed own=CA_ID_NONE
  installed=$(fly secrets list --app "$target") || fail "fly cannot list the secrets of \"$target\""
  is_new || own=$(fly_marker)
  other_markers=$(grep -Eo 'CA_ID_[0-9A-F]{16}' <<<"$installed" | grep -vx "$own")
  [[ $other_markers || ($installed == *PEERS_CA* && $installed != *"$own"*) ]]
}

# Usage: fly_secret NAME FILE
fly_secret() { printf '%s="""%s\n"""\n' "$1" "$(<"$2")"; }

# Staged secrets restart no Machine.
fly_import() {
  fly secrets import --app "$1" --stage ||
    fail "fly could not set the secrets of \"$1\"; fix the cause and run this command again"
}

fly_install() {
  local client marker
  {
    fly_secret NODE_CERT "$dir/node.pem"
    fly_secret NODE_KEY "$dir/node.key"
    fly_secret CLIENTS_CA "$dir/clients-ca.pem"
    fly_secret PEER_CERT "$dir/peer.pem"
    fly_secret PEER_KEY "$dir/peer.key"
    fly_secret PEERS_CA "$dir/peers-ca.pem"
    fly_secret PASSWORDS "$dir/passwords"
    echo "$(fly_marker)=1"
    echo "METRICS_TOKEN=$(<"$dir/metrics-token")"
    echo "BELFRY_URL=$(url admin '[::1]')"
  } >"$work/cluster.env"
  fly_import "$target" <"$work/cluster.env"
  for marker in $other_markers; do fly secrets unset "$marker" --app "$target" --stage; done
  {
    echo "BELFRY_URL=$(url app "top1.nearest.of.$target.internal")"
    fly_secret BELFRY_CA "$dir/clients-ca.pem"
  } >"$work/client.env"
  for client in $clients; do fly_import "$client" <"$work/client.env"; done
  echo "Staged the secrets. They take effect with the next \"fly deploy\" or \"fly secrets deploy\"."
}

parse_arguments "$@"
for program in openssl "$tool"; do
  command -v "$program" >/dev/null || fail "$program is not installed"
done
is_new || check_directory
if "${platform}_has_other_secrets" && ! $replace; then
  fail "\"$target\" already has secrets that did not come from $dir. Pass their directory with --dir.
With --replace, all nodes must restart together, and all clients need the new CA and password."
fi

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir -p "$dir"
chmod 700 "$dir"
if is_new; then
  create_kept_files
  echo "Created the CAs, passwords and metrics token in $dir. Keep a private backup of this directory."
else
  echo "Kept the CAs, passwords and metrics token in $dir."
fi
renew_certificates
hash_passwords
find "$dir/" -maxdepth 1 -type f -exec chmod 600 {} +
echo "Issued certificates for $CERTIFICATE_DAYS days. Run this command again to renew them."
"${platform}_install"
