// SPDX-License-Identifier: BSD-3-Clause
// The agreement on results, in a model of one group: programs change, handlers crash or read a clock, messages are lost,
// repeated and reordered, and members lose power. The log is given, and a batch is one command.
#include "actors/hash.hpp"
#include "actors/memory/memory_journal.hpp"
#include "runtime/replica/program_state.hpp"
#include "runtime/replica/result_agreement.hpp"
#include "tests/known_seeds.hpp"
#include "tests/tier.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::agreement_model {

namespace {

using namespace std::chrono_literals;
using exchange = wire::ResultExchange;

enum class mutant : std::uint8_t {
  none,
  forgets_votes,
  sends_before_sync,
  promises_omit_votes,
  majority_always_suffices,
  voter_executes,
  leads_without_promises,
};

struct model_batch {
  enum class kind : std::uint8_t { announcement, plain, changed, clock, poison };
  kind what = kind::plain;
  shared_programs programs;           ///< before it
  std::uint64_t crashes_program = 0;  ///< of `poison`; 0: all
};

struct model_member {
  node_id id;
  std::uint64_t program = 1;
  std::vector<std::uint64_t> outputs = {};
  std::size_t synced = 0;  ///< of `outputs`
  std::set<std::size_t> crashed_at = {};
  std::unique_ptr<memory_journal> journal = std::make_unique<memory_journal>();

  std::optional<result_agreement> agreement = {};  ///< empty while it is down
  bool is_waiting = false;
  std::vector<journal_op> unsynced = {};
  std::vector<send_effect> held = {};

  [[nodiscard]] std::uint64_t hash_at(std::size_t index) const { return index == 0 ? 1 : outputs[index - 1]; }
};

class world {
public:
  world(std::uint64_t seed, mutant fault) : random_(seed), fault_(fault) {
    const std::array<std::uint32_t, 6> sizes{2, 3, 3, 3, 4, 5};
    record_.set_level(programs_level);
    for (std::uint32_t id = 1, size = sizes.at(random_.below(sizes.size())); id <= size; ++id) {
      record_.add_members()->set_id(id);
      ids_.emplace_back(id);
      start(members_.emplace_back(model_member{node_id{id}}));
    }
    for (const auto& one : members_)
      announce(one);
    for (auto& one : members_)
      one.outputs = chosen_ = {2};
    log_.resize(1);
    for (auto& one : members_) {
      one.synced = 1;
      start(one);
    }
  }

  /// Returns the violation, or an empty text.
  std::string run() {
    for (auto step = 0; step < 6'000 && violation_.empty(); ++step) {
      disturb();
      work();
    }
    is_calm_ = true;
    // Where the members agree on every remaining result, a majority must be enough.
    const auto needs_all =
        std::any_of(log_.begin() + static_cast<std::ptrdiff_t>(least_progress()), log_.end(),
                    [](const model_batch& one) { return !agrees_on_results(*one.programs); });
    auto dead = needs_all ? 0 : (members_.size() - 1) / 2;
    std::erase_if(members_,
                  [&](const model_member& one) { return !one.agreement && dead > 0 && dead-- > 0; });
    for (auto step = 0; step < 200'000 && violation_.empty() && least_progress() < log_.size(); ++step)
      work();
    return violation_.empty() && least_progress() < log_.size() ? "no progress" : violation_;
  }

  std::map<std::string, int> counts;

private:
  [[nodiscard]] std::size_t least_progress() const {
    auto least = log_.size();
    for (const auto& one : members_)
      least = std::min(least, one.synced);
    return least;
  }

  void announce(const model_member& one) {
    wire::ProgramCommand command;
    command.mutable_announce()->set_node(one.id.value);
    command.mutable_announce()->set_program(one.program);
    log_.push_back({model_batch::kind::announcement, programs_});
    programs_ = after_program_command(programs_, command.SerializeAsString(), record_);
  }

  void start(model_member& one) {
    if (fault_ == mutant::forgets_votes)
      one.journal = std::make_unique<memory_journal>();
    one.agreement.emplace(one.id, one.program);
    one.agreement->votes().recover(*one.journal->view(space_));
    one.agreement->advance(log_index{one.outputs.size()});
    one.is_waiting = false;
  }

  void lose_power(model_member& one) {
    one.agreement.reset();
    one.outputs.resize(one.synced);
    one.unsynced.clear();
    one.held.clear();
  }

  void sync(model_member& one) {
    one.synced = one.outputs.size();
    if (!one.unsynced.empty())
      REQUIRE(!one.journal->commit(std::exchange(one.unsynced, {}), true));
    for (const auto& sent : std::exchange(one.held, {}))
      transmit(one, sent);
  }

  void transmit(const model_member& from, const send_effect& sent) {
    auto msg = *sent.message.get<exchange>();
    if (fault_ == mutant::promises_omit_votes && msg.kind() == exchange::PROMISE)
      msg.clear_results();
    if (fault_ == mutant::leads_without_promises && msg.kind() == exchange::PREPARE) {
      msg.set_kind(exchange::PROMISE);
      for (const auto to : sent.to)
        network_.push_back({to, from.id, msg});
      return;
    }
    for (const auto to : sent.to)
      network_.push_back({from.id, to, msg});
  }

  template <class Step>
  void act(model_member& one, Step step) {
    outbox<> o;
    o.set_now(now_);
    step(o);
    const auto prefix = key_prefix_of(space_);
    for (auto& e : o.list()) {
      if (const auto* save = std::get_if<save_effect>(&e))
        one.unsynced.push_back({prefix + save->key, save->value, save->batch, false});
      else if (const auto* erase = std::get_if<erase_effect>(&e))
        one.unsynced.push_back({prefix + erase->from, prefix + erase->to, std::nullopt, true});
      else if (auto* sent = std::get_if<send_effect>(&e); sent->now || fault_ == mutant::sends_before_sync)
        transmit(one, *sent);
      else
        one.held.push_back(std::move(*sent));
    }
  }

  [[nodiscard]] result_agreement::situation situation(const model_member& one) const {
    const auto next = one.outputs.size();
    result_agreement::situation at;
    at.next = log_index{next};
    at.hash = one.hash_at(next);
    at.members = ids_;
    at.votes = true;
    at.programs = next < log_.size() ? log_[next].programs : programs_;
    at.patience = 100ms;
    if (fault_ == mutant::majority_always_suffices) {
      auto disputed = *at.programs;
      disputed.add_disputes();
      at.programs = std::make_shared<const wire::ProgramState>(std::move(disputed));
    }
    return at;
  }

  static std::uint64_t input_of(std::uint64_t hash, std::size_t index) {
    return detail::hash_word(hash, index);
  }

  /// Returns nothing if the handler has crashed the member.
  std::optional<std::uint64_t> run_handler(model_member& one, std::size_t index, std::uint64_t hash) {
    using enum model_batch::kind;
    const auto& batch = log_[index];
    std::uint64_t result = batch.what == changed ? one.program : batch.what == clock ? random_.next() : 0;
    if (batch.what == poison && (batch.crashes_program == 0 || batch.crashes_program == one.program)) {
      if (one.crashed_at.insert(index).second) {
        sync(one);
        lose_power(one);
        return std::nullopt;
      }
      ++counts["refusals"];
      result = UINT64_MAX;
    }
    return detail::hash_word(input_of(hash, index), result);
  }

  void apply(model_member& one, std::uint64_t output) {
    const auto index = one.outputs.size();
    if (index == chosen_.size())
      chosen_.push_back(output);
    if (chosen_[index] != output)
      violation_ = "batch " + std::to_string(index) + " has had two results";
    one.outputs.push_back(output);
    one.agreement->advance(log_index{index + 1});
    one.is_waiting = false;
  }

  void try_out(model_member& one) {
    std::vector<tried_result> results;
    const auto first = one.outputs.size();
    const auto needs_all = !agrees_on_results(*situation(one).programs);
    auto hash = one.hash_at(first);
    for (auto index = first; index < log_.size() && log_[index].programs == log_[first].programs; ++index) {
      const auto output = run_handler(one, index, hash);
      if (!output)
        return;
      results.push_back({{log_index{index}, input_of(hash, index)},
                         hash,
                         *output,
                         payload{std::to_string(*output)},
                         {},
                         needs_all});
      hash = *output;
      if (needs_all)
        break;
    }
    counts[one.program == log_[first].programs->program() ? "trials" : "fallbacks"]++;
    act(one, [&](effects& o) { one.agreement->add_tried(results, situation(one), o); });
  }

  void execute(model_member& one) {
    using enum result_agreement::advice::kind;
    const auto index = one.outputs.size();
    if (index == log_.size())
      return;
    const auto& programs = *log_[index].programs;
    const auto has_voted =
        one.agreement->votes().has_voted_at(log_index{index}) && fault_ != mutant::voter_executes;
    const auto is_direct = programs.program() == one.program && !agrees_on_results(programs) && !has_voted &&
                           !one.crashed_at.contains(index);
    if (!one.is_waiting && (is_direct || log_[index].what == model_batch::kind::announcement)) {
      if (const auto output = run_handler(one, index, one.hash_at(index)))
        apply(one, *output);
      return;
    }
    one.is_waiting = true;
    result_agreement::advice advice;
    act(one, [&](effects& o) {
      advice = one.agreement->decide(input_of(one.hash_at(index), index), situation(one), o);
    });
    if (advice.what == follow) {
      ++counts["followed"];
      apply(one, std::stoull(std::string{advice.record.view()}));
    } else if (advice.what == result_agreement::advice::kind::try_out) {
      this->try_out(one);
    } else if (advice.what == snapshot) {
      ++counts["snapshots"];
      apply(one, chosen_.at(index));
      sync(one);
    }
  }

  void deliver(node_id from, model_member& to, const exchange& msg) {
    act(to, [&](effects& o) {
      to.agreement->on(from, msg, situation(to), o);
      if (msg.kind() != exchange::FETCH || msg.next() >= to.outputs.size())
        return;
      auto applied = to.agreement->message(exchange::APPLIED, situation(to));
      applied.set_from(msg.next());
      auto& result = *applied.add_results();
      result.set_index(msg.next());
      result.set_input(input_of(to.hash_at(msg.next()), msg.next()));
      result.set_output(to.outputs[msg.next()]);
      if (result.output() % 4 != 0)
        result.set_record(std::to_string(result.output()));
      o.send_box({from}, box::of(std::move(applied)), true);
    });
  }

  void work() {
    now_ += 1ms;
    auto& one = members_[random_.below(members_.size())];
    if (!one.agreement) {
      if (is_calm_ || random_.chance(3))
        start(one);
    } else if (random_.chance(15)) {
      act(one, [&](effects& o) { one.agreement->votes().erase_rows(o); });
      sync(one);
    } else if (random_.chance(40)) {
      execute(one);
    }
    for (auto left = 3; left > 0 && !network_.empty(); --left) {
      std::swap(network_[random_.below(network_.size())], network_.back());
      const auto [from, to, msg] = network_.back();
      if (is_calm_ || !random_.chance(5))
        network_.pop_back();
      const auto target = std::ranges::find(members_, to, &model_member::id);
      const auto is_lost =
          !is_calm_ && from != to && (random_.chance(15) || from == cut_off_ || to == cut_off_);
      if (target != members_.end() && target->agreement && !is_lost)
        deliver(from, *target, msg);
    }
  }

  void disturb() {
    using enum model_batch::kind;
    auto& one = members_[random_.below(members_.size())];
    if (random_.chance(0.5))
      cut_off_ = random_.chance(60) ? one.id : node_id{};
    if (random_.chance(1) && one.agreement)
      lose_power(one);
    // A new program needs a clean stop.
    if (random_.chance(0.5) && one.agreement && one.outputs.size() >= chosen_.size()) {
      sync(one);
      lose_power(one);
      one.program = 1 + random_.below(3);
      one.crashed_at.clear();
    }
    if (log_.size() > chosen_.size() + 3)
      return;
    if (random_.chance(3) && announcement_of(*programs_, one.id)->program() != one.program)
      announce(one);
    // With equal programs, a clock is a matter for the inquiry.
    const std::array kinds{plain, changed, changed, agrees_on_results(*programs_) ? clock : changed, poison};
    if (random_.chance(5))
      log_.push_back({kinds.at(random_.below(kinds.size())), programs_, random_.below(4)});
  }

  struct in_flight {
    node_id from;
    node_id to;
    exchange msg;
  };

  prng random_;
  mutant fault_;
  const role_address space_ = lasting_role(role_kind::replica);
  wire::Epoch record_;
  std::vector<node_id> ids_;
  std::vector<model_member> members_;
  shared_programs programs_;
  std::vector<model_batch> log_;
  std::vector<std::uint64_t> chosen_;  ///< the first output that any member has applied
  std::vector<in_flight> network_;
  node_id cut_off_;
  time_point now_{};
  bool is_calm_ = false;
  std::string violation_;
};

}  // namespace

TEST_CASE("all members apply the same results, and finish once the faults end") {
  std::map<std::string, int> counts;
  for (std::uint64_t seed = 1; seed <= seeds_for_tier(6'000); ++seed) {
    world model{seed, mutant::none};
    REQUIRE_MESSAGE(model.run() == "", "seed " << seed);
    for (const auto& [name, count] : model.counts)
      counts[name] += count;
  }
  for (const std::string name : {"trials", "fallbacks", "followed", "refusals", "snapshots"})
    CHECK_MESSAGE(counts[name] > 0, name);
}

TEST_CASE("the model of the agreement catches each of its mutants") {
  for (const auto& [name, fault] :
       std::map<std::string, mutant>{{"forgets its votes", mutant::forgets_votes},
                                     {"sends before the sync", mutant::sends_before_sync},
                                     {"promises omit the votes", mutant::promises_omit_votes},
                                     {"a majority always suffices", mutant::majority_always_suffices},
                                     {"a voter executes the batch", mutant::voter_executes},
                                     {"leads without promises", mutant::leads_without_promises}}) {
    const auto exposes = [fault = fault](std::uint64_t seed) {
      return world{seed, fault}.run().ends_with("two results");
    };
    CHECK_MESSAGE(any_seed("results: " + name, 5'000, exposes), name);
  }
}

}  // namespace quorate::testing::agreement_model
