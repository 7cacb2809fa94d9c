// SPDX-License-Identifier: BSD-3-Clause
// Operations whose API or result differs between versions of Protobuf.
#pragma once

#include <google/protobuf/arena.h>
#include <google/protobuf/message.h>
#include <google/protobuf/stubs/common.h>

#include <string>

namespace quorate {

/// The fields in text format on one line. Unlike `ShortDebugString`, the result is the same in every process.
[[nodiscard]] std::string fields_text(const google::protobuf::Message& message);

/// Stops Protobuf from logging each invalid message. Affects the whole process, so libraries must not call it.
void silence_protobuf_log();

/// Creates a message whose fields are also allocated in `arena`.
template <class Message>
[[nodiscard]] Message* create_in(google::protobuf::Arena& arena) {
#if GOOGLE_PROTOBUF_VERSION >= 5026000
  return google::protobuf::Arena::Create<Message>(&arena);
#else
  return google::protobuf::Arena::CreateMessage<Message>(&arena);
#endif
}

}  // namespace quorate
