// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/schema/encoding_scope.hpp"

#include <utility>

namespace quorate::detail {

namespace {

thread_local encoding_rules current_encoding;

}  // namespace

encoding_scope::encoding_scope(encoding_rules rules) : outer_(std::exchange(current_encoding, rules)) {}

encoding_scope::encoding_scope(omission omits) : encoding_scope({current_encoding.keeps_order, omits}) {}

encoding_scope::~encoding_scope() {
  current_encoding = outer_;
}

encoding_rules encoding_scope::current() {
  return current_encoding;
}

}  // namespace quorate::detail
