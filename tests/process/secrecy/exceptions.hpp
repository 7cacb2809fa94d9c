// SPDX-License-Identifier: BSD-3-Clause
// Removes from a response what may differ between two stores. docs/operations/security.md lists these exceptions for users.
#pragma once

#include <google/protobuf/message.h>

#include <string>
#include <string_view>

namespace quorate::testing::secrecy {

/// The message as text, without the totals of the whole store. With `real_nodes`, also without remaining times and
/// without what identifies a cluster.
[[nodiscard]] std::string comparable(google::protobuf::Message& response, bool real_nodes);

/// The same for the header and body of a response to the HTTP route `path`.
[[nodiscard]] std::string comparable_http(std::string_view path, const std::string& response);

/// The changes in a row of the key-value store's event stream, without the bare positions of redacted ones.
[[nodiscard]] std::string comparable_changes(std::string_view row);

}  // namespace quorate::testing::secrecy
