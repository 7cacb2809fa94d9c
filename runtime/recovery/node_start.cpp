// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/recovery/node_start.hpp"

#include "actors/limits.hpp"
#include "actors/wording.hpp"
#include "runtime/members/epoch_record.hpp"
#include "runtime/members/founding.hpp"
#include "runtime/members/history_guard.hpp"
#include "runtime/recovery/backup.hpp"
#include "runtime/recovery/configured_http.hpp"
#include "runtime/recovery/node_return.hpp"
#include "runtime/recovery/peer_survey.hpp"
#include "runtime/recovery/waiting_room.hpp"

namespace quorate {

namespace {

/// Keys among the bootstrap rows. Each has the value of a flag with which the node has served.
constexpr std::string_view spent_join_key = "oj";
constexpr std::string_view spent_force_key = "of";
constexpr duration surveyed_every = std::chrono::milliseconds{300};
/// The cluster may change or vanish while a node asks to join, so the decision is then made again.
constexpr unsigned join_attempts_per_survey = 4;

start_state read_start_state(const node_storage& storage, const start_flags& flags) {
  const auto saved = storage.bootstrap().value_or(wire::Hello{});
  start_state self{storage.disk->node(), storage.disk->disk(), saved.phase()};
  if (saved.phase() != wire::Hello::FOUNDED)
    return self;
  const auto rows = storage.journal->view(lasting_role(founding::kind));
  history_guard guard{*rows, {}};
  guard.belong_to(saved.founding());
  self.lineage = lineage_of(saved.founding());
  self.has_peers = guard.describe({}, 0).has_peers();
  self.record = storage.epoch().value_or(saved.epoch());
  if (is_newer_record(saved.epoch(), self.record))
    self.record = saved.epoch();
  if (self.record.members().empty())
    *self.record.mutable_members() = saved.founding().members();
  self.fence = kind_of_fence(founding::fence_in(*rows));
  self.join_is_spent = rows->get(spent_join_key) == flags.join;
  self.force_is_spent = rows->get(spent_force_key) == flags.force_once;
  return self;
}

class node_start {
  using action = start_decision::action;

public:
  node_start(const node_storage& storage, const join_setup& setup, const start_flags& flags, node_logger& log)
      : storage_(storage), setup_(setup), flags_(flags), log_(log), targets_(members_to_ask(setup, log)),
        survey_(setup.spec, setup.self.name, targets_) {}

  std::variant<start_outcome, failure> run(const restore_step& restore) {
    auto failed = forget_removed_flags();
    while (!failed && !is_done_) {
      const auto decision = decide();
      // Most starts need neither the waiting room nor a survey of all nodes.
      failed = decision.what == action::run || room_ ? carry_out(decision, restore) : open_room();
    }
    if (failed)
      return std::move(*failed);
    return std::move(outcome_);
  }

private:
  [[nodiscard]] status forget_removed_flags() {
    std::vector<journal_op> outdated;
    for (const auto& [key, value] :
         {std::pair{spent_join_key, flags_.join}, {spent_force_key, flags_.force_once}}) {
      const auto saved = storage_.journal->view(lasting_role(founding::kind))->get(key);
      const auto row = key_prefix_of(lasting_role(founding::kind)) + std::string{key};
      if (saved && *saved != value)
        outdated.push_back({row, row + '\0', std::nullopt, true});
      if (!value.empty() && saved != value)
        outcome_.rows_when_serving.push_back({row, value, std::nullopt, false});
    }
    return outdated.empty() ? std::nullopt : storage_.journal->commit(std::move(outdated), true);
  }

  /// The room answers probes, and the surveys of other nodes.
  [[nodiscard]] status open_room() {
    if (setup_.before_waiting)
      setup_.before_waiting();
    return room_
        .emplace(setup_.http_port.share(), setup_.facts, streams_while_waiting(setup_),
                 configured_http(setup_.spec, setup_.self))
        .failed();
  }

  [[nodiscard]] start_decision decide() {
    auto self = read_start_state(storage_, flags_);
    self.waited = std::chrono::steady_clock::now() - began_;
    if (!needs_survey(flags_, self))
      return decide_start(flags_, self, {});
    // Empty nodes wait for one another's responses.
    if (!room_ && self.phase == wire::Hello::BLANK)
      return {action::wait};
    const auto targets_suffice = !room_ && !flags_.join.empty() && flags_.force_once.empty();
    auto peers = targets_suffice ? survey_.of_join_targets() : survey_.of_all();
    survey_.remember_loading(peers);
    return decide_start(flags_, self, peers);
  }

  [[nodiscard]] status carry_out(const start_decision& decision, const restore_step& restore) {
    loading_peer_ = decision.loading_peer;
    if (decision.what != action::refuse && decision.what != action::fence)
      tell(decision.what == action::wait ? severity::info : severity::warning, decision.reason);
    switch (decision.what) {
    case action::run:
      return prepare_run(decision);
    case action::wait:
      return pause(setup_.facts.empty);
    case action::refuse:
      return failure{errc::bad_config, decision.reason};
    case action::restore:
      return try_restore(restore);
    case action::join:
    case action::adopt_history:
      return ask_to_join(decision);
    case action::fence:
      return storage_.journal->commit({founding::fence_row(std::string{fence_opening} + decision.reason)},
                                      true);
    case action::lift_fence:
      return storage_.journal->commit({founding::fence_row({})}, true);
    case action::force:
    case action::set_aside:
      outcome_.what = decision.what;
      is_done_ = true;
    }
    return std::nullopt;
  }

  /// Nodes with data may appear during the download, so the decision is made again before the new history begins.
  [[nodiscard]] status try_restore(const restore_step& restore) {
    auto is_abandoned = false;
    const auto confirm = [&]() -> status {
      auto decision = decide();
      for (; decision.what == action::wait; decision = decide()) {
        tell(severity::info, decision.reason);
        if (auto stopped = pause(true))
          return stopped;
      }
      is_abandoned = decision.what != action::restore;
      return is_abandoned ? failure{errc::in_use, "the restore is abandoned: other nodes serve by now"}
                          : status{};
    };
    if (room_)
      room_->set_restoring(true);
    tell(severity::info, "restoring a backup");
    auto failed = restore([this](const std::string& text) { show(text); }, confirm);
    if (room_)
      room_->set_restoring(false);
    is_done_ = !is_abandoned;
    if (!is_abandoned || !failed || failed->code != errc::in_use)
      return failed;
    tell(severity::warning, failed->message);
    return std::nullopt;
  }

  void show(const std::string& reason) {
    reason_ = reason;
    if (room_)
      room_->say(reason, loading_peer_);
  }

  void tell(severity level, const std::string& reason) {
    if (reason.empty())
      return;
    show(reason);
    constexpr std::size_t remembered_max = 64;
    if (logged_.size() == remembered_max)
      logged_.clear();
    if (logged_.insert(reason).second)
      log_.write(level, "node", reason);
  }

  void report_wait(bool for_bootstrap) const {
    if (setup_.on_pause)
      setup_.on_pause(for_bootstrap, std::chrono::steady_clock::now() - began_);
  }

  [[nodiscard]] status pause(bool for_bootstrap) const {
    report_wait(for_bootstrap);
    if (setup_.wait(surveyed_every))
      return std::nullopt;
    return failure{errc::shutting_down, "stopped before this node had a cluster: " + reason_};
  }

  [[nodiscard]] member_to_ask peers_of(const start_decision& decision) const {
    if (decision.peers.empty())
      return targets_;
    return {decision.peers.front(),
            targets_.streams,
            {decision.peers.begin() + 1, decision.peers.end()},
            targets_.cluster};
  }

  [[nodiscard]] member own_entry() const {
    const auto& self = setup_.self;
    return {
        {}, self.name, storage_.disk->disk(), address_of(self), client_address_of(self), purpose_of(self)};
  }

  /// Whether `welcome` leaves the node in its history, with its ID.
  [[nodiscard]] bool confirms(const wire::Hello& welcome) const {
    const auto saved = storage_.bootstrap().value_or(wire::Hello{});
    return welcome.founding().SerializeAsString() == saved.founding().SerializeAsString() &&
           node_id{welcome.admitted()} == founding::number_in(saved, setup_.self.name);
  }

  [[nodiscard]] status prepare_run(const start_decision& decision) {
    is_done_ = true;
    // The node may serve, and die, before the start_watch notices its majority.
    if (decision.spends_flags && !outcome_.rows_when_serving.empty())
      if (auto failed = storage_.journal->commit(std::exchange(outcome_.rows_when_serving, {}), true))
        return failed;
    if (!decision.is_final) {
      auto flags = flags_;
      flags.forces_here = false;
      outcome_.reconsider = [&storage = storage_, survey = survey_, flags](bool serves) {
        // In this order, because the node may complete its bootstrap during the survey.
        const auto peers = survey.of_all();
        auto self = read_start_state(storage, flags);
        self.serves = serves;
        return decide_start(flags, self, peers);
      };
      if (setup_.ask_later && !flags_.join.empty())
        setup_.ask_later(targets_);
    }
    // All members that the node knows may have left.
    const auto welcome =
        decision.peers.empty() ? std::nullopt : fetch_welcome(peers_of(decision), storage_.disk->disk());
    if (!welcome || !confirms(*welcome))
      return std::nullopt;
    if (purpose_of(setup_.self) == observer_purpose::joining)
      ask_again(peers_of(decision), own_entry());
    return storage_.journal->commit({founding::saved_as(*welcome)}, true);
  }

  [[nodiscard]] status ask_to_join(const start_decision& decision) {
    if (auto failed = erase_unfinished_restore(storage_))
      return failed;
    const auto saved = storage_.bootstrap().value_or(wire::Hello{});
    const auto peers = peers_of(decision);
    auto own = own_entry();
    if (decision.what == action::adopt_history)
      own.id = founding::number_in(saved, own.name);
    if (!std::exchange(has_asked_, true))
      log_.write(severity::info, "node", "contacting " + peers.at + " to join its cluster");
    // If the member is away now, the node stops when it gets the cluster's state.
    if (const auto schema = setup_.check_schema ? fetch_schema(peers) : std::nullopt)
      if (auto conflict = setup_.check_schema(*schema))
        return conflict;
    unsigned attempts = 0;
    const auto is_outdated = [&] { return !decision.peers.empty() && attempts == join_attempts_per_survey; };
    const auto wait = [&](duration time) {
      ++attempts;
      report_wait(false);
      return !is_outdated() && setup_.wait(time);
    };
    const auto joined = join_cluster(peers, setup_.spec.name, own, wait,
                                     [this](const std::string& why) { tell(severity::warning, why); });
    if (is_outdated())
      return pause(false);
    is_done_ = true;
    if (decision.what == action::adopt_history)
      return complete_return(saved, decision, joined);
    if (const auto* failed = std::get_if<failure>(&joined))
      return *failed;
    return complete_join(saved, std::get<wire::Hello>(joined), peers.at);
  }

  [[nodiscard]] status complete_join(const wire::Hello& saved, const wire::Hello& welcome,
                                     const std::string& at) const {
    if (welcome.admitted() >= limits::node_numbers_max)
      return failure{errc::bad_config, "--join: " + at + " assigned this node an invalid ID"};
    if (welcome.founding().cluster() != setup_.spec.name)
      return failure{errc::bad_config, "--join: " + at + " belongs to the cluster " +
                                           quorate::quoted(welcome.founding().cluster()) +
                                           ", but the config file describes " +
                                           quorate::quoted(setup_.spec.name)};
    if (saved.phase() == wire::Hello::FOUNDED && !confirms(welcome))
      return failure{errc::bad_config,
                     "--join: this data directory belongs to a node that the cluster no longer knows; move " +
                         storage_.disk->path().string() + " aside, and join with an empty directory"};
    return storage_.journal->commit({founding::saved_as(welcome)}, true);
  }

  [[nodiscard]] status complete_return(const wire::Hello& saved, const start_decision& decision,
                                       const std::variant<wire::Hello, failure>& joined) {
    if (const auto* failed = std::get_if<failure>(&joined))
      return failed->code == errc::bad_config ? stay_in_earlier_history(failed->message) : *failed;
    const auto& welcome = std::get<wire::Hello>(joined);
    const auto id = founding::number_in(saved, setup_.self.name);
    if (history_key(lineage_of(welcome.founding())) != decision.history)
      return stay_in_earlier_history("it was recovered again meanwhile");
    if (node_id{welcome.admitted()} != id || is_member(welcome.epoch(), id))
      return stay_in_earlier_history("the cluster knows its disk under another ID, or as a member");
    if (auto failed = setup_.replay ? setup_.replay() : std::nullopt)
      return failed;
    return return_to_history(storage_, welcome, saved.founding().machine(), log_);
  }

  /// The node starts as it is, and can still save its replicas.
  [[nodiscard]] status stay_in_earlier_history(const std::string& why) {
    tell(severity::error, cannot_return(why));
    return std::nullopt;
  }

  const node_storage& storage_;
  const join_setup& setup_;
  const start_flags& flags_;
  node_logger& log_;
  member_to_ask targets_;
  peer_survey survey_;
  std::chrono::steady_clock::time_point began_ = std::chrono::steady_clock::now();
  std::optional<waiting_room> room_;
  std::string reason_;
  std::string loading_peer_;
  std::set<std::string> logged_;
  bool has_asked_ = false;
  bool is_done_ = false;
  start_outcome outcome_;
};

}  // namespace

std::variant<start_outcome, failure> settle_start(const node_storage& storage, const join_setup& setup,
                                                  const start_flags& flags, const restore_step& restore,
                                                  node_logger& log) {
  if (!storage.bootstrap())
    return start_outcome{};  // the rows are unreadable, which is reported later
  return node_start{storage, setup, flags, log}.run(restore);
}

}  // namespace quorate
