#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Builds the package from the build in $1, installs it into a folder of its own, starts three nodes as the unit does, upgrades them one
# after the other while they serve, and removes it.
set -euo pipefail
build=$(realpath "$1")
here=$(cd "$(dirname "$0")" && pwd)
((EUID == 0)) || { echo "SKIPPED: Debian package: dpkg needs root"; exit 77; }
command -v systemd-sysusers >/dev/null || { echo "SKIPPED: Debian package: systemd-sysusers is not installed"; exit 77; }
place=$(mktemp -d)
pids=()
trap 'kill "${pids[@]}" 2>/dev/null || true; wait; rm -rf "$place"' EXIT
fail() { echo "test.sh: $1" >&2; tail -n 5 "$place"/*.log >&2 || true; exit 1; }

pack() { (cd "$build" && cpack -B "$place/$1" -D CPACK_PACKAGE_VERSION="$1") >"$place/cpack.log" 2>&1 || { cat "$place/cpack.log"; exit 1; }; }
current=$(sed -n 's/^CMAKE_PROJECT_VERSION:[A-Z]*=//p' "$build/CMakeCache.txt")
next=${current%.*}.$((${current##*.} + 1))
pack "$current"
if [[ ${QUORATE_FULL:-} == 1 ]]; then
  pack "$next"
else
  # The same files under the next version, in a tenth of the time.
  mkdir "$place/$next"
  dpkg-deb --raw-extract "$place/$current"/quorate_*.deb "$place/unpacked"
  sed -i "s/^Version: .*/Version: $next/" "$place/unpacked/DEBIAN/control"
  dpkg-deb -Znone --build "$place/unpacked" "$place/$next" >/dev/null
fi
root=$place/root
mkdir -p "$root"/var/lib/dpkg/{info,updates}
touch "$root/var/lib/dpkg/status"
# The maintainer scripts get the root in DPKG_ROOT, and change nothing outside it.
dpkg_in_root() { dpkg --root="$root" --log=/dev/null --force-script-chrootless "$@"; }
install_version() { dpkg_in_root --force-depends --force-confold --install "$place/$1"/quorate_"$1"_*.deb >"$place/dpkg.log" 2>&1 || { cat "$place/dpkg.log"; exit 1; }; }
installed_version() { dpkg-query --admindir="$root/var/lib/dpkg" --show --showformat='${Version}' quorate; }

install_version "$current"
[[ $("$root/usr/bin/node_runtime" --version) == "node_runtime $(installed_version)"$'\n'* ]] || fail "the package and its program have different versions"
for file in usr/bin/node_runtime usr/bin/quorate usr/share/man/man1/{quorate,node_runtime}.1.gz usr/share/doc/quorate/copyright \
  usr/lib/systemd/system/quorate{@.service,-backup.service,-backup.timer} etc/quorate/cluster.conf; do
  compgen -G "$root/$file" >/dev/null || fail "the package has no $file"
done
[[ $("$root/usr/libexec/quorate/etcd" --version) == "etcd Version: "* ]] || fail "the package has no working etcd link"
tar -xOf "$place/$current/quorate-image.tar" ./usr/bin/quorate >/dev/null || fail "cpack has not packed the image's files"
for library in $(ldd "$root"/usr/bin/{node_runtime,quorate} | awk '$2 == "=>" { print $3 }' | sort -u); do
  [[ $library == "$root"/* ]] || dpkg-query --search "*${library#/usr}" >/dev/null 2>&1 ||
    fail "$library is neither in the package nor in one of Debian's"
done
[[ ! -e $root/usr/include ]] || fail "the package has headers"
user=$(sed -n 's/^User=//p' "$root/usr/lib/systemd/system/quorate@.service")
grep -q "^$user:" "$root/etc/passwd" || fail "the package does not create the unit's user"
for option in $("$root/usr/bin/node_runtime" --help | grep -oE '^  --[a-z-]+'); do
  zgrep -qF -e "${option//-/\\-}" "$root/usr/share/man/man1/node_runtime.1.gz" || fail "the man page lacks $option"
done
if command -v lintian >/dev/null; then
  lintian --allow-root --fail-on error "$place/$current"/quorate_*.deb || fail "lintian reports an error"
else
  echo "SKIPPED: lintian: it is not installed"
fi
if command -v systemd-analyze >/dev/null; then
  mkdir -p "$place/unit"
  cp "$root"/usr/lib/systemd/system/quorate* "$place/unit"
  sed -i "\|/usr/bin/env|! s|/usr/bin/|$root/usr/bin/|" "$place"/unit/*
  said=$(SYSTEMD_LOG_LEVEL=warning systemd-analyze verify --man=no "$place"/unit/quorate{@n1.service,-backup.timer,-backup.service} 2>&1 | grep 'quorate[@-]' || true)
  [[ -z $said ]] || fail "$said"
fi

ports=($(python3 -c '
import socket
open_ones = [socket.socket() for _ in range(9)]
for s in open_ones: s.bind(("127.0.0.1", 0))
print(*(s.getsockname()[1] for s in open_ones))'))
conf=$root/etc/quorate/cluster.conf
for i in 0 1 2; do
  sed -i "s/= 710$((i + 1))\b/= ${ports[2 * i]}/; s/:810$((i + 1))\b/:${ports[2 * i + 1]}/" "$conf"
  sed -i "s/:610$((i + 1))\b/:${ports[6 + i]}/" "$conf"
done

"$root/usr/bin/quorate" cert --dir="$root/etc/quorate/certs" init demo n1 n2 n3 >/dev/null

# As systemd starts it: ready when it says so.
start() {
  local script
  script=$(sed -nE "s|%i|$1|g; s#=(-?)/(usr/bin/node|etc|var)#=\1$root/\2#g; s/^Environment=/export /p
    s/^EnvironmentFile=-(.*)/[ ! -e \1 ] || . \1/p; s/^ExecStart=/exec /p" "$root/usr/lib/systemd/system/quorate@.service")
  mkdir -p "$root/var/lib/quorate"
  python3 - "$place/$1.notify" <<'END' &
import socket, sys
s = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
s.bind(sys.argv[1])
s.settimeout(30)
sys.exit(0 if b"READY=1" in s.recv(4096) else 1)
END
  local waits=$!
  for ((i = 0; i < 200; ++i)); do [[ ! -S $place/$1.notify ]] || break; sleep 0.02; done
  NOTIFY_SOCKET=$place/$1.notify sh -c "$script" 2>>"$place/$1.log" &
  pids[${1#n}]=$!
  wait "$waits" || fail "$1 does not say that it is ready"
  rm -f "$place/$1.notify"
}
for n in n1 n2 n3; do start $n; done
ask() { "$root/usr/bin/quorate" -K "$root/etc/quorate/certs/curl.conf" --timeout=20000 --endpoints="127.0.0.1:${ports[1]},127.0.0.1:${ports[3]},127.0.0.1:${ports[5]}" "$@"; }
ask put greeting hello >/dev/null

# The timer's command, with the unit's own variables.
"$root/usr/bin/quorate" cert --dir="$root/etc/quorate/certs" user demo backup >/dev/null
ask user add backup --role=backup >/dev/null
sed -nE "s#=/(usr|etc|var)/#=$root/\1/#; s/:8101/:${ports[1]}/; s/^Environment=/export /p; s/^ExecStart=//p" \
  "$root/usr/lib/systemd/system/quorate-backup.service" | env -i BACKUP_TARGET="$root/var/lib/quorate-backups" sh -e >/dev/null ||
  fail "the backup unit's command fails"
ask backup verify "$root/var/lib/quorate-backups" >/dev/null || fail "the backup unit has left no valid backup"

cp "$conf" "$place/before"
install_version "$next"
dpkg --compare-versions "$(installed_version)" gt "$current" || fail "version $(installed_version) is not an upgrade from $current"
cmp -s "$conf" "$place/before" || fail "the upgrade has changed the configuration"
for n in 1 2 3; do
  kill "${pids[n]}"
  wait "${pids[n]}" || fail "n$n has not stopped well"
  [[ $(ask get greeting) == hello ]] || fail "a key is gone"
  start n$n
done
[[ $(ask incr upgrades) == 1 ]] || fail "it does not write"
# A program of the user's takes the server's place, one node at a time.
for n in 1 2 3; do
  kill "${pids[n]}"
  wait "${pids[n]}" || fail "n$n has not stopped well"
  echo "QUORATE_PROGRAM=$build/samples/starter/starter" >"$root/etc/quorate/n$n.env"
  start n$n
done
ask keyspace create seats --machine=services --shards=1 --wait=1m >/dev/null
[[ $(ask actor call --keyspace=seats seats Owner '{"seat":"A1"}') == '"nobody"' ]] || fail "the unit does not run QUORATE_PROGRAM"
kill "${pids[@]}"
wait
dpkg_in_root --remove quorate >>"$place/dpkg.log" 2>&1
[[ ! -e $root/usr/bin/node_runtime && -e $conf ]] || fail "removing it does not leave the configuration alone"
dpkg_in_root --purge quorate >>"$place/dpkg.log" 2>&1
[[ ! -e $conf ]] || fail "purging it leaves the configuration"
[[ -d $root/var/lib/quorate/n1/state ]] || fail "purging it deletes the data"
if command -v kubectl >/dev/null; then
  mkdir "$place/kubernetes" && cp "$here/quorate.yaml" "$place/kubernetes/"
  echo "resources: [quorate.yaml]" >"$place/kubernetes/kustomization.yaml"
  kubectl kustomize "$place/kubernetes" >/dev/null || fail "Kubernetes cannot read quorate.yaml"
fi
echo "built, installed, started, upgraded and removed"
