// SPDX-License-Identifier: BSD-3-Clause
// Applies batches to a state machine, once each, in order.
#pragma once

#include "actors/command.hpp"
#include "actors/messages.pb.h"
#include "actors/state_machine.hpp"
#include "runtime/access/rules.hpp"
#include "runtime/replica/batch_digest.hpp"
#include "runtime/replica/idempotency.hpp"
#include "runtime/replica/program_settings.hpp"
#include "runtime/replica/response_erasure.hpp"
#include "runtime/replica/sessions.hpp"
#include "runtime/replica/trial_kind.hpp"
#include "runtime/shards/cuts.pb.h"
#include "runtime/shards/shard_map.hpp"

#include <memory>

namespace quorate {

class machine_extensions;
struct batch_record;

namespace wire {
class ProgramState;
}

/// Where a replica stands.
struct applied_point {
  log_index next;                ///< batches applied so far
  epoch_id epoch;                ///< of the last one
  cursor at;                     ///< of the last one
  std::uint64_t state_hash = 0;  ///< over every write so far, the same on all replicas
};

[[nodiscard]] std::string encode(const applied_point& point);
[[nodiscard]] std::optional<applied_point> decode_applied_point(std::string_view bytes);

/// A state machine with its sessions on a store.
/// Invariants: machine, sessions, users, shard map, epoch record and applied point change in one atomic write
/// per batch, so the store stands
/// at a batch boundary after any crash. Where users are judged, the machine never sees a command whose sender may not have it
/// executed at its very place in the log, whatever was true where it came in.
class executor {
public:
  /// `founding`: the group's first epoch, which is not in the store until something has been executed.
  executor(state_machine& machine, changing_state& state, const session_limits& clients = {},
           wire::Epoch founding = {}, const idempotency_limits& keys = {})
      : machine_(machine), store_(state), sessions_(clients), once_(keys), record_(std::move(founding)),
        access_(std::make_shared<access_rules>(record_.users())) {}

  /// Makes this the executor of a shard, which has no users and no shard map. It passes principals to the
  /// machine and checks the owners of sessions all the same. \pre nothing has been loaded or applied
  void run_as_shard() { is_shard_ = true; }
  /// Names the shard in the message of a crash or of a `replay_mismatch`.
  void name_shard(const shards::Shard& row);

  /// Reads where the store stands; also after a snapshot has replaced it.
  [[nodiscard]] status load();

  /// Applies the batch that has index `point().next`. Outcomes come in the order of the commands; a repeated
  /// command gets its first outcome again. `awaited`: somebody may wait for one; else the state machine's answers are left out.
  [[nodiscard]] std::vector<outcome> apply(std::string_view body, epoch_id epoch, cursor at,
                                           bool awaited = true);

  /// Like `apply`, for a batch that this node has executed before with the digest `first`. If the batch now has
  /// another result, nothing is written and `replay_mismatch` is thrown; the executor is unusable then.
  void replay(std::string_view body, epoch_id epoch, cursor at, const std::optional<batch_digest>& first);
  /// Of the last batch.
  [[nodiscard]] const batch_digest& digest() const { return digest_; }

  // --- See docs/internals/programs.md.
  /// Null until a member has announced its program. Another object after every change, and after `load`.
  [[nodiscard]] const std::shared_ptr<const wire::ProgramState>& programs() const { return programs_; }
  /// From now on, the calls of user code are guarded as `own` says, and their batches get records.
  void watch_handlers(program_settings own);
  /// Whether the result of the next batch may depend on the program. False while `programs` is null.
  [[nodiscard]] bool calls_handlers(std::string_view body) const;
  /// See `shows_only_confirmed`; for the next batch.
  [[nodiscard]] bool shows_only_confirmed() const;
  /// Whether the next batch may replace a member, or seal the shard for a split.
  [[nodiscard]] bool hands_over_state(std::string_view body) const;
  /// Whether one of these commands may get its result from user code. False without `watch_handlers`.
  [[nodiscard]] bool calls_user_code(std::span<const command_view> commands) const;
  /// The same for the last batch, if its results have to be confirmed.
  [[nodiscard]] bool awaits_confirmation() const { return awaits_confirmation_; }
  /// The batch_digest::input of the next batch, if `programs` is not null.
  [[nodiscard]] std::uint64_t input_of(std::string_view body) const;
  /// The next `apply` or `replay` takes the state machine's results from this batch_record, and calls no user code.
  void follow(payload record) { followed_ = std::move(record); }
  /// Takes the record of the last batch, which may be empty, and says whether it was given to `follow`.
  [[nodiscard]] std::pair<payload, bool> take_record();
  /// A copy for trials on `state`, which has the same rows as this one's store. It records every batch, and refuses the calls
  /// that have crashed this node.
  [[nodiscard]] std::unique_ptr<executor> fork(changing_state& state) const;
  /// \pre this is such a copy
  void set_trial(trial_kind kind) { trial_ = kind; }
  /// Whether the last batch has sent or received a message of an actor in another group, or published an event.
  [[nodiscard]] bool had_effects() const { return had_effects_; }
  /// The positions of those outcomes of the last batch that tell another group which of its messages have been executed.
  [[nodiscard]] const std::vector<std::size_t>& receipts() const { return receipts_; }

  /// This epoch begins here, whatever the log says, and all sessions are closed (forced_epoch).
  [[nodiscard]] status force(const wire::Epoch& record);

  [[nodiscard]] const applied_point& point() const { return point_; }
  /// Of the newest epoch: the next batch belongs to it.
  [[nodiscard]] const wire::Epoch& record() const { return record_; }
  /// Changes with every change of the record.
  [[nodiscard]] std::uint64_t record_version() const { return record_version_; }
  [[nodiscard]] const sessions& open_sessions() const { return sessions_; }
  [[nodiscard]] const idempotency_table& idempotency_keys() const { return once_; }
  [[nodiscard]] const effect_wire::ResponseErasure& erased_responses() const { return erased_.progress(); }
  /// Who may do what. Another object with every change.
  [[nodiscard]] shared_rules access() const { return access_; }
  /// Never null. Another object after every change, and after `load` and `force`.
  [[nodiscard]] shared_map shards() const { return shards_; }
  /// While it is HELD, `apply` skips writes: they change nothing, and have no entry among the outcomes.
  [[nodiscard]] const cuts::State& cut() const { return cut_; }
  /// The commands about cuts in the last batch.
  [[nodiscard]] const std::vector<cuts::Command>& cut_commands() const { return cut_commands_; }
  /// Whether a session is only for the principal that opened it.
  [[nodiscard]] bool checks_owners() const { return is_shard_ || access_->judged(); }
  /// Commands since the start at which the machine threw; see `state_machine`.
  [[nodiscard]] std::uint64_t thrown() const { return thrown_; }
  /// A line for the log about each exception of an actor's timer or message in the last batch.
  [[nodiscard]] const std::vector<std::string>& handler_failures() const { return handler_failures_; }

private:
  struct open_batch;

  // The steps of `apply`. `position` is the command's place in the batch.
  void take_command(open_batch& batch, std::size_t position);
  [[nodiscard]] outcome open_session(const command_view& c, log_index index, std::size_t position);
  [[nodiscard]] outcome take_cut_command(const command_view& c, log_index index);
  void save_cut(open_batch& batch);
  void take_expiry_step(open_batch& batch, const command_view& c);
  /// Returns the result of a command whose idempotency key is known.
  [[nodiscard]] std::optional<outcome> repeat_of(const command_view& c) const;
  /// Keeps the text of an exception in an actor's handler from a user who is no administrator, and logs it instead.
  void hide_exception(const open_batch& batch, const command_view& c, outcome& result);
  void take_session_command(open_batch& batch, std::size_t position);
  /// These two return nothing if the outcome is known only after the machine has run.
  [[nodiscard]] std::optional<outcome> take_access_command(open_batch& batch, std::size_t position);
  [[nodiscard]] std::optional<outcome> take_machine_command(open_batch& batch, std::size_t position);
  /// Why the sender may not have the command executed, by `refuse` or by the needs that depend on the state.
  [[nodiscard]] std::optional<std::string> deny(open_batch& batch, std::size_t position, bool is_in_state);
  void run_machine(open_batch& batch, bool awaited);
  /// A hash of what a retry with the same idempotency key must repeat.
  [[nodiscard]] std::uint64_t retry_hash(command_view c) const;
  void keep_machine_writes(open_batch& batch);
  [[nodiscard]] bool calls_handlers(std::span<const command_view> commands) const;
  void begin_record(open_batch& batch);
  void end_record(open_batch& batch);
  void take_split_step(open_batch& batch, const command_view& c, wire::Split& split);
  /// Whether a retry under the same idempotency key gets this result, instead of being executed.
  [[nodiscard]] bool is_final(const command_view& c, const machine_answer& answer, bool thrown) const;
  void answer_duplicates(open_batch& batch);
  void remember(const outcome& result, log_index index);

  /// Moves a new shard of a re-created keyspace past its predecessor's numbers, before anything can be read from it.
  [[nodiscard]] status begin_numbers();
  [[nodiscard]] outcome change_cluster(open_batch& batch, const command_view& c);
  [[nodiscard]] outcome change_map(const command_view& c, log_index index, store_batch& writes);
  /// Why the sender may not change the members or the shard map.
  [[nodiscard]] std::optional<std::string> refuse_admin(const command_view& c) const;
  [[nodiscard]] outcome change_access(const command_view& c, log_index index, std::size_t position,
                                      store_batch& writes);
  /// The same, but a repeat under an idempotency key gets the first result.
  [[nodiscard]] outcome change_access_once(const command_view& c, log_index index, std::size_t position,
                                           store_batch& writes);
  /// Why this command's sender may not have it executed, now that it is its turn; see access_rules.
  [[nodiscard]] std::optional<std::string> refuse(const command_view& c) const;

  state_machine& machine_;
  changing_state& store_;
  sessions sessions_;
  idempotency_table once_;
  response_erasure erased_;
  wire::Epoch record_;
  std::uint64_t record_version_ = 0;
  std::shared_ptr<const access_rules> access_;
  shared_map shards_ = std::make_shared<const shard_map>();
  bool is_shard_ = false;
  group_id group_;
  std::string shard_name_;
  std::optional<batch_digest> expected_;  ///< set during `replay`
  batch_digest digest_;
  applied_point point_;
  std::uint64_t thrown_ = 0;
  std::vector<std::string> handler_failures_;
  cuts::State cut_;
  std::vector<cuts::Command> cut_commands_;

  std::shared_ptr<const wire::ProgramState> programs_;
  program_settings own_;
  const machine_extensions* watched_ = nullptr;  ///< of `machine_`, from `watch_handlers` on
  bool has_user_code_ = false;                   ///< likewise
  trial_kind trial_ = trial_kind::none;
  bool awaits_confirmation_ = false;
  payload followed_;
  std::pair<payload, bool> last_record_;
  std::size_t last_record_bytes_ = 0;
  bool had_effects_ = false;
  std::vector<std::size_t> receipts_;
};

}  // namespace quorate
