// SPDX-License-Identifier: BSD-3-Clause
// The query that rebuilds the part of a command's answer that sessions do not store.
#pragma once

#include "runtime/machines/kv/kv.pb.h"

namespace quorate::kvs {

/// Returns a serialized msg::Query. `answer` is the body of a reply with `shown_before`; see msg::Again for
/// `large`.
[[nodiscard]] inline std::string again_query(std::string_view command, std::string_view answer, bool large) {
  msg::Query query;
  query.mutable_again()->set_command(command.data(), command.size());
  query.mutable_again()->set_answer(answer.data(), answer.size());
  query.mutable_again()->set_large(large);
  return query.SerializeAsString();
}

}  // namespace quorate::kvs
