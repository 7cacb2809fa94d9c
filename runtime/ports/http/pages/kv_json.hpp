// SPDX-License-Identifier: BSD-3-Clause
// Entries, transactions and events of the key-value store as JSON.
#pragma once

#include "runtime/machines/kv/kv.pb.h"
#include "runtime/ports/http/pages/append_body.hpp"

#include <optional>
#include <string>
#include <string_view>

namespace quorate::pages {

/// `"name":"text"`, or `"name_base64":"…"` where the bytes are no UTF-8.
void append_bytes_field(std::string& out, std::string_view name, std::string_view bytes);

/// {"key":…,"value":…,"create_revision":…,"mod_revision":…,"version":…} and, where there is one, "lease", "ttl_ms" and
/// "content_type". `value`: with it.
void append_pair(std::string& out, const kvs::msg::KeyValue& kv, bool value = true);

/// The answer to a transaction.
void append_txn_answer(std::string& out, const kvs::msg::TxnAnswer& answer, std::int64_t revision);

/// Reads {"compare":[…],"success":[…],"failure":[…]}, see docs/guides/kv.md.
[[nodiscard]] std::optional<append_fault> read_txn_body(std::string_view body, kvs::msg::Txn& out);

/// Standard base64 (RFC 4648, section 4).
[[nodiscard]] std::string base64(std::string_view bytes);
[[nodiscard]] std::optional<std::string> from_base64(std::string_view text);

}  // namespace quorate::pages
