#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Usage: shared_client.sh WORK
# Tests the clients that build.sh has built in WORK, against the cluster of QUORATE_ENDPOINTS.
set -euo pipefail
trap 'echo "$0:$LINENO: failed: $BASH_COMMAND"' ERR
work=$1
library=$work/moved/lib/libquorate-client.so

symbols=$(nm --dynamic --demangle "$library")
[[ $symbols == *' T quorate::client::close()'* ]]
# An exported exit hook would be shared with another library's CAF.
if grep -E 'caf::|release_logger_at_exit' <<<"$symbols" || readelf --dynamic "$library" | grep -E 'caf|rocksdb'; then
  echo "the shared client exports or needs the above"
  exit 1
fi

for module in "$work/shared_client/libmodule.so" "$work/pkg_config_module.so"; do
  python3 -c 'import ctypes, sys; sys.exit(ctypes.CDLL(sys.argv[1], ctypes.RTLD_GLOBAL).use_client())' "$module"
done
[[ $("$work/asio/asio_client" | sort -u | grep -c '^asio/[0-9]* = hello$') == 20 ]]
