// SPDX-License-Identifier: BSD-3-Clause
// The file system through which RocksDB writes.
#pragma once

#include <rocksdb/env.h>

namespace quorate {

/// RocksDB points CURRENT at a new manifest before it syncs their directory, so a power loss may keep CURRENT and lose the
/// manifest's name. This environment syncs the directory in between. It is never destroyed.
[[nodiscard]] rocksdb::Env* rocks_environment();

}  // namespace quorate
