#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Installs, runs, upgrades and removes the package. It deletes data, so it runs only in the container of systemd.sh.
set -Eeuo pipefail

if [[ $HOSTNAME != quorate-test-* ]]; then
  echo "Run this through tests/install/systemd.sh." >&2
  exit 2
fi
trap 'echo "FAILED: line $LINENO: $BASH_COMMAND"; tail apt.log; journalctl --no-pager -n 30 -u "quorate@*"' ERR
units=(quorate@n1 quorate@n2 quorate@n3)

run_apt() { DEBIAN_FRONTEND=noninteractive apt --yes --no-install-recommends "$@" >>apt.log 2>&1; }
client() { quorate -K certs/curl.conf --timeout=30000 "$@"; }
property() { systemctl show --value --property="$1" "${2:-quorate@n1}"; }
has_property() { [[ $(property "$1") == "$2" ]]; }
has_logged() { journalctl --quiet --unit=quorate@n1 --grep="$1" >/dev/null; }
install_certificates() { install -g "$1" -m 640 certs/{ca.pem,crl.pem,n?.pem,n?.key} -D -t /etc/quorate/certs; }

eventually() {
  for _ in {1..300}; do
    "$@" && return
    sleep 0.2
  done
  return 1
}

all_nodes_return() {
  for port in 8101 8102 8103; do
    [[ $(client --endpoints="127.0.0.1:$port" get greeting) == "$1" ]]
  done
}

# Leaves a system on which version 0.1.0 was just installed.
reset_to_old_package() {
  run_apt purge quorate
  userdel quorate
  rm -rf /var/lib/quorate /etc/quorate
  run_apt install ./old.deb
}

echo "A new installation serves over TLS"
run_apt install ./new.deb
quorate cert init demo n1 n2 n3 >/dev/null
install_certificates quorate
systemctl --quiet enable --now "${units[@]}"
client put greeting hello >/dev/null
all_nodes_return hello
[[ $(stat -c %U:%a /var/lib/quorate/n1) == quorate:700 ]]

echo "A reload reaches the running process"
pid=$(property MainPID)
quorate cert renew n1 >/dev/null
install_certificates quorate
systemctl reload quorate@n1
eventually has_logged SIGHUP
all_nodes_return hello
has_property MainPID "$pid"

echo "A killed node is restarted"
kill -KILL "$pid"
eventually has_property NRestarts 1
eventually has_property ActiveState active
all_nodes_return hello

echo "A node with an invalid option is not restarted"
echo QUORATE_OPTIONS=--no-such-option >/etc/quorate/n1.env
systemctl restart quorate@n1 2>/dev/null || true
has_property ActiveState failed
has_property ExecMainStatus 2
rm /etc/quorate/n1.env
systemctl start quorate@n1

echo "QUORATE_PROGRAM takes the server's place"
install /usr/bin/node_runtime /usr/local/bin/shop
echo QUORATE_PROGRAM=/usr/local/bin/shop >/etc/quorate/n1.env
systemctl restart quorate@n1
[[ $(<"/proc/$(property MainPID)/comm") == shop ]]
all_nodes_return hello
rm /etc/quorate/n1.env

echo "An upgrade restarts only the running nodes"
pid=$(property MainPID)
systemctl stop quorate@n3
run_apt reinstall ./new.deb
[[ $(property MainPID) != "$pid" && $(property ActiveState quorate@n3) == inactive ]]
systemctl start quorate@n3
all_nodes_return hello

echo "Removal stops the nodes, and the data survives a purge"
run_apt remove quorate
for unit in "${units[@]}"; do
  [[ $(property ActiveState "$unit") == inactive ]]
done
run_apt purge quorate
[[ -z $(find /etc/systemd -name 'quorate@*') ]]
run_apt install ./new.deb
systemctl start "${units[@]}"
all_nodes_return hello

echo "An upgrade adopts the group that the old unit asked for"
reset_to_old_package
groupadd --system quorate
install_certificates quorate
run_apt install ./new.deb
systemctl start "${units[@]}"
client put greeting group >/dev/null
all_nodes_return group

echo "An upgrade adopts the data of running nodes with a dynamic user"
reset_to_old_package
# The old unit starts only with a group of another name.
groupadd --system keys
install_certificates keys
mkdir /etc/systemd/system/quorate@.service.d
printf '[Service]\nSupplementaryGroups=\nSupplementaryGroups=keys\n' >/etc/systemd/system/quorate@.service.d/keys.conf
systemctl daemon-reload
systemctl --quiet enable --now "${units[@]}"
client put greeting old >/dev/null
[[ -d /var/lib/private/quorate/n1/state ]]
run_apt install ./new.deb
all_nodes_return old
grep -q ^quorate: /etc/passwd
[[ ! -L /var/lib/quorate/n1 && -z $(find /var/lib/quorate/n1 ! -user quorate) ]]

touch passed
