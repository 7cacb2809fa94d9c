// SPDX-License-Identifier: BSD-3-Clause
// What clients ask for, and how one sees that the answers are right: one class per state machine.
#pragma once

#include "actors/state_machine.hpp"
#include "actors/wording.hpp"
#include "tests/harness/core/check.hpp"

namespace quorate {
struct keyspace_spec;
}

namespace quorate::testing {

/// What a client is to ask.
struct client_call {
  request_kind kind = request_kind::write;
  std::string key;
  std::string body;
  /// Set by the simulator. In a keyspace, a call goes to the shard of `key`; a read without a key goes to whole shards.
  shard_selector shards = {};
};

/// The use of one state machine.
class workload {
public:
  virtual ~workload() = default;
  /// The state machine and its name.
  [[nodiscard]] virtual machine_factory make_machine() const = 0;
  [[nodiscard]] virtual std::string machine() const = 0;
  /// A command; `number` is a new one for every call, and makes the command unlike all others of the run.
  [[nodiscard]] virtual client_call write(prng& random, std::uint64_t number, std::uint64_t bytes_max) = 0;
  [[nodiscard]] virtual client_call read(prng& random) = 0;
  /// Asks for the whole state, or as much as the checks need to see at the end.
  [[nodiscard]] virtual client_call read_all() = 0;
  /// What a client asked, as pictures and failures say it: "move a0 a1 12".
  [[nodiscard]] virtual std::string words(const operation& op) const {
    return (op.kind == request_kind::write  ? "write "
            : op.kind == request_kind::read ? "read "
                                            : "local read ") +
           shortened(op.key + (op.key.empty() ? "" : " ") + op.argument);
  }
  /// What it was answered with ok: "moved".
  [[nodiscard]] virtual std::string answer_words(const operation& op) const { return shortened(op.result); }
  /// Judges the answers. With keyspaces it is called for each shard, and that check sees only the shard's operations.
  [[nodiscard]] virtual std::unique_ptr<check> make_check(verdict& result) = 0;
  /// Whether `check::ended` relies on a final `read_all`. If so, it is not called for the shards of a dropped keyspace.
  [[nodiscard]] virtual bool needs_final_read() const { return true; }
  /// Whether its check adds up the final states of all shards, among which a parent that is kept for a dead node must not count.
  [[nodiscard]] virtual bool joins_shards() const { return false; }
  /// Called once if the workload is that of a keyspace and not of group 0.
  virtual void run_in(const keyspace_spec&) {}
  /// Names work that the machine has yet to do by itself, such as a timer that is due soon; empty if there is none. A run
  /// with keyspaces waits for that in all groups. `calendar` is the right time since 1970.
  [[nodiscard]] virtual std::string work_left(const store_view& /*machine_rows*/,
                                              duration /*calendar*/) const {
    return {};
  }
  /// In a keyspace that splits, a read of every shard may be served by parents and children together. Returns those of its
  /// `responses` that concern the keys which `is_own` accepts, reduced to these keys; more than one is a failure. If it
  /// returns none, as the default does, the read is not checked.
  [[nodiscard]] virtual std::vector<std::string>
  own_responses(std::span<const std::string_view> /*responses*/,
                const std::function<bool(std::string_view key)>& /*is_own*/) const {
    return {};
  }
};

/// Appends to the built-in `append_log`.
[[nodiscard]] std::unique_ptr<workload> append_workload();
/// Puts, erases and compares in the built-in `key_value`.
[[nodiscard]] std::unique_ptr<workload> key_value_workload();
/// Puts, gets, scans and TTLs on enough keys for several shards of `key_value`.
[[nodiscard]] std::unique_ptr<workload> sharded_key_value_workload();
/// The use of the built-in state machine of this name. \pre there is one
[[nodiscard]] inline std::unique_ptr<workload> workload_of(std::string_view machine) {
  return machine == "key_value" ? key_value_workload() : append_workload();
}

}  // namespace quorate::testing
