// SPDX-License-Identifier: BSD-3-Clause
// Decides when a pipelined request may begin.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace quorate {

/// Makes the requests of one connection take effect in their order. Reads run together, and so do writes that the edge keeps in order.
/// Any other request runs alone.
/// Source: RFC 9112, section 9.3.2.
class pipeline_order {
public:
  enum class kind : std::uint8_t {
    unordered,  ///< its client has opted out, or it has its response
    read,
    chained_write,  ///< see client_request::line
    alone,
  };

  /// `can_chain`: the cluster has `chained_writes_level`.
  [[nodiscard]] static kind kind_of(std::string_view method, std::string_view target, bool can_chain) {
    if (method == "GET" || method == "HEAD" || method == "OPTIONS")
      return kind::read;
    const auto path = target.substr(0, target.find('?'));
    const auto is_plain_write = path.starts_with("/kv/") || path == "/append_log" || path == "/command";
    return can_chain && is_plain_write ? kind::chained_write : kind::alone;
  }

  [[nodiscard]] bool may_begin(kind next) const {
    const auto all = running(kind::read) + running(kind::chained_write) + running(kind::alone);
    return next == kind::unordered || all == 0 || (next != kind::alone && running(next) == all);
  }
  [[nodiscard]] std::size_t running(kind of) const { return running_[static_cast<std::size_t>(of)]; }

  void begin(kind what) { running_[static_cast<std::size_t>(what)] += what == kind::unordered ? 0 : 1; }
  void end(kind what) { running_[static_cast<std::size_t>(what)] -= what == kind::unordered ? 0 : 1; }

private:
  std::array<std::size_t, 4> running_{};
};

}  // namespace quorate
