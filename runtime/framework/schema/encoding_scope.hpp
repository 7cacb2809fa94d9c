// SPDX-License-Identifier: BSD-3-Clause
// The variants of struct_format.hpp that a writer may be asked for.
#pragma once

#include <cstdint>

namespace quorate::detail {

/// Which members of a struct are left out while they have their default.
enum class omission : std::uint8_t {
  none,
  marked_defaults,  ///< those of QUORATE_DEFAULTS, so that an older program accepts a client's request
  all_defaults      ///< for the digest of a workflow's step, which a new field must not change
};

struct encoding_rules {
  bool keeps_order = true;  ///< of a multimap's equal keys; false below feature level 10
  omission omits = omission::none;
};

/// Sets the rules of `encode_value` on this thread.
class encoding_scope {
public:
  explicit encoding_scope(encoding_rules rules);
  explicit encoding_scope(omission omits);
  encoding_scope(const encoding_scope&) = delete;
  encoding_scope& operator=(const encoding_scope&) = delete;
  ~encoding_scope();

  [[nodiscard]] static encoding_rules current();

private:
  encoding_rules outer_;
};

}  // namespace quorate::detail
