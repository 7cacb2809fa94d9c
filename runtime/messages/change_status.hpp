// SPDX-License-Identifier: BSD-3-Clause
// The state of a reconfiguration that was accepted before it finished.
#pragma once

#include "actors/bytes.hpp"
#include "actors/errors.hpp"

#include <optional>
#include <string>
#include <string_view>

namespace quorate {

/// The body of the reply to a `look_up` request. It stays inside a node.
struct change_status {
  std::string id;
  std::string request;                        ///< such as "remove n2"
  std::string state;                          ///< the last step
  std::optional<errc> result = std::nullopt;  ///< none while it runs
  std::string message = {};

  [[nodiscard]] std::string encode() const {
    std::string out{static_cast<char>(result.has_value()), static_cast<char>(result.value_or(errc::ok))};
    for (const auto* text : {&id, &request, &state, &message}) {
      put_little(out, static_cast<std::uint32_t>(text->size()));
      out += *text;
    }
    return out;
  }

  /// Returns nothing for other bytes, such as the empty reply to an unknown ID.
  [[nodiscard]] static std::optional<change_status> decode(std::string_view bytes) {
    byte_reader in{bytes};
    change_status out;
    const auto finished = in.little<std::uint8_t>() != 0;
    const auto code = static_cast<errc>(in.little<std::uint8_t>());
    if (finished)
      out.result = code;
    for (auto* text : {&out.id, &out.request, &out.state, &out.message})
      *text = in.take(in.little<std::uint32_t>());
    return in.ok() ? std::optional{out} : std::nullopt;
  }
};

}  // namespace quorate
