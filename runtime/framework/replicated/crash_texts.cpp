// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/replicated/crash_texts.hpp"

#include "actors/handler_guard.hpp"
#include "runtime/framework/replicated/handler_effects.hpp"

namespace quorate {

namespace {

std::string sentence_on_crash(const guarded_call& call, std::string_view key) {
  auto text = describe_call(call.actor, call.message, key);
  text.front() = text.front() == 't' ? 'T' : 'A';
  return text.append(" has crashed or hung");
}

}  // namespace

std::string crashed_call_text(const guarded_call& call) {
  return sentence_on_crash(call, call.key).append(failure_texts::crashed);
}

std::string suspended_key_text(const guarded_call& call, std::string_view where) {
  return sentence_on_crash(call, call.key).append(where).append(failure_texts::suspended);
}

std::string suspended_type_text(const guarded_call& call, std::string_view where) {
  return sentence_on_crash(call, {})
      .append(" for several keys")
      .append(where)
      .append(failure_texts::suspended);
}

}  // namespace quorate
