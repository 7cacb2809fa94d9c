// SPDX-License-Identifier: BSD-3-Clause
// Commands of external clients: see docs/guides/client.md.
#pragma once

#include "actors/traffic.hpp"
#include "runtime/messages/admission.hpp"

namespace quorate {

namespace limits {

inline constexpr std::size_t client_commands_max = 65'536;  ///< waiting at one node; beyond: overloaded
inline constexpr std::size_t client_bytes_max = 64ULL * 1024 * 1024;  ///< of their keys and bodies
inline constexpr std::size_t clients_max = 64;                        ///< connected to one node

}  // namespace limits

/// Marks a `forbidden` outcome as the one that the command's session has stored, so that it holds for every
/// copy of the command. Without the mark it may be one node's denial of one copy. The mark is `shown_before`,
/// which clients of release 4716c50 ignore in an error.
inline void mark_if_stored_denial(outcome& stored) {
  if (stored.code == errc::forbidden)
    stored.shown_before = true;
}
[[nodiscard]] inline bool is_stored_denial(const outcome& received) {
  return received.code == errc::forbidden && received.shown_before;
}

/// client_service -> replica: like `submission`, and the outcomes go back to it.
struct client_submission {
  static constexpr std::string_view name = "client_submission";
  std::vector<command> commands;
  bool is_in_process =
      false;  ///< the client may have no other node, so one without a vote forwards the commands
};

/// replica -> client_service. Each says for whom it is, see outcome::only_for.
struct client_outcomes {
  static constexpr std::string_view name = "client_outcomes";
  std::vector<outcome> list;
};

/// client_service -> replica: like `withdraw`. Those that it could take back, so that no copy that this node was handed will ever be
/// executed, come back as client_outcomes with taken_back.
struct client_withdrawal {
  static constexpr std::string_view name = "client_withdrawal";
  std::vector<command_id> ids;
  std::string by = {};  ///< whose they must be
};

/// membership -> client_service: as the edge is told, see admission.
struct client_admission {
  static constexpr std::string_view name = "client_admission";
  admission may;
};
[[nodiscard]] inline std::string text(const client_admission& m) {
  return text(m.may);
}
[[nodiscard]] inline std::size_t wire_size(const client_admission& m) {
  return wire_size(m.may);
}

QUORATE_LOCAL_MESSAGE(client_admission, client_service)
QUORATE_LOCAL_MESSAGE(client_submission, replica)
QUORATE_LOCAL_MESSAGE(client_withdrawal, replica)
QUORATE_LOCAL_MESSAGE(client_outcomes, client_service)

}  // namespace quorate
