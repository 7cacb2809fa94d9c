// SPDX-License-Identifier: BSD-3-Clause
// A loadable module, such as a Python extension, that uses the client's supported headers.
#include "runtime/client/keyspace_client.hpp"
#include "runtime/client/kv.hpp"
#include "runtime/client/kv_lease.hpp"
#include "runtime/client/kv_txn.hpp"
#include "runtime/machines/append_log_format.hpp"
#include "runtime/machines/kv/requests.hpp"

#include <cstdlib>
#include <memory>
#include <stdexcept>

#ifdef STATIC_LIBRARIES
static_assert(std::is_signed_v<char>, "the targets must export -fsigned-char");
#else
/// Stands for another version of CAF. The client calls its own function of this name when it starts.
namespace caf::core {
void init_global_meta_objects() {
  std::abort();
}
}  // namespace caf::core
#endif

namespace {

/// Writes once more when the process exits, and changes the exit code if that fails.
struct global_client {
  std::unique_ptr<quorate::client> connection;
  ~global_client() {  // NOLINT(bugprone-exception-escape): that fails the test
    if (connection && !quorate::kv{*connection}.put("greeting", "goodbye").ok())
      std::_Exit(4);
  }
} global;  // NOLINT(cppcoreguidelines-avoid-non-const-global-variables): it is the subject of the test

}  // namespace

/// Returns 0 if a write can be read back, and an exception crosses the library's boundary.
extern "C" int use_client() {
  global.connection = std::make_unique<quorate::client>(quorate::client_options::from());
  auto& connection = *global.connection;
  quorate::kv store{connection};
  const auto lease = store.grant(std::chrono::minutes{1});
  if (!lease.ok() || !store.put("greeting", "hello").ok() || store.value("greeting") != "hello")
    return 1;
  if (quorate::kv{connection.keyspace("missing")}.get("greeting").code != quorate::errc::no_such_keyspace)
    return 2;
  try {
    static_cast<void>(connection.keyspace(""));
  } catch (const std::invalid_argument&) {
    return 0;
  }
  return 3;
}
