#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Packs the image's file system from the two programs and this Debian system's libraries. cpack and quorate-image run it.
set -euo pipefail
(($# == 2 || $# == 3)) || { echo "usage: $0 DIRECTORY_OF_THE_PROGRAMS ARCHIVE [NODE_PROGRAM]" >&2; exit 2; }
programs=$1
archive=$2
node=${3:-$programs/node_runtime}
here=$(dirname "$(realpath "$0")")
umask 022
root=$(mktemp -d)
trap 'rm -rf "$root"' EXIT
mkdir -p "$root"/usr/{bin,local/bin,libexec/quorate,lib/ssl,share} "$root/var/lib/dpkg/status.d"
mkdir -m 1777 "$root/tmp"
mkdir -m 700 "$root"/{data,certs}

# add_notices PACKAGE: its licence, and its version in the place where vulnerability scanners look.
add_notices() {
  install -D -m 644 {,"$root"}"/usr/share/doc/${1%:*}/copyright"
  dpkg-query --status "$1" >"$root/var/lib/dpkg/status.d/${1%:*}"
}

install --strip "$node" "$root/usr/bin/node_runtime"
install --strip "$programs/quorate" "$root/usr/bin"
ln -s ../../bin/node_runtime "$root/usr/libexec/quorate/etcd"
ln -s ../../libexec/quorate/etcd "$root/usr/local/bin/etcd"

linked=$(LC_ALL=C ldd "$programs/quorate" "$node")
if grep 'not found' <<<"$linked" >&2; then exit 1; fi
loader=$(awk '/^\t\// { print $1; exit }' <<<"$linked")
install -D "$loader" "$root$loader"
# The image has no ld.so.cache, so all libraries go where the loader finds the C library.
libraries=$root$(dirname "$(awk '$1 ~ /^libc\.so/ { print $3; exit }' <<<"$linked")")
patterns=()
# Of two libraries with one name, the node's comes last and is kept.
while read -r library; do
  install -D -m 644 -t "$libraries" "$library"
  if [[ ${library##*/} =~ ^lib(stdc\+\+|gcc_s)\. && ! $(realpath "$library") =~ ^(/usr)?/lib/[^/]*-gnu[^/]*/ ]]; then
    # It comes from a compiler that is not Debian's. Quorate's copyright file has the licence.
    strip --strip-unneeded "$libraries/${library##*/}"
  else
    # dpkg knows a library under /lib or /usr/lib, depending on the package.
    patterns+=("*${library#/usr}")
  fi
done < <(sed -n 's/.* => \(.*\) (0x.*/\1/p' <<<"$linked" | awk '!seen[$0]++')
# dpkg-query names any library that belongs to no package, and so has no licence here.
for package in ca-certificates $(dpkg-query --search "${patterns[@]}" | sed -n 's/^\([^ ]*\): .*/\1/p' | sort -u); do
  add_notices "$package"
done
cp -r /usr/share/common-licenses "$root/usr/share"
# It lies beside this script in an installation.
copyright=$here/copyright
[[ -f $copyright ]] || copyright=$here/../../cmake/debian/copyright
install -D -m 644 -t "$root/usr/share/doc/quorate" "$copyright"

# The public roots only: this machine's own bundle may trust private CAs.
mkdir -p "$root/etc/ssl/certs"
awk 1 /usr/share/ca-certificates/mozilla/*.crt >"$root/etc/ssl/certs/ca-certificates.crt"
ln -s ../../../etc/ssl/certs/ca-certificates.crt "$root/usr/lib/ssl/cert.pem"
install -m 644 /etc/{os-release,debian_version} "$root/etc"
install -D -m 644 "$here/standalone.conf" "$root/etc/quorate/cluster.conf"
printf '%s\n' 'passwd: files' 'group: files' 'hosts: files dns' >"$root/etc/nsswitch.conf"
printf '%s\n' root:x:0:0::/:/sbin/nologin quorate:x:900:900::/data:/sbin/nologin >"$root/etc/passwd"
printf '%s\n' root:x:0: quorate:x:900: >"$root/etc/group"

# A new Docker volume takes the owner of the directory that it covers.
chmod 755 "$root"
pack=(tar --force-local --file "$archive" --directory "$root" --sort=name --numeric-owner)
"${pack[@]}" --create --owner=0 --group=0 --exclude=./data --exclude=./certs .
"${pack[@]}" --append --owner=900 --group=900 ./data ./certs
