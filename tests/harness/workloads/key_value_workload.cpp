// SPDX-License-Identifier: BSD-3-Clause
// The key-value store as clients see it.
#include "runtime/machines/kv/key_value.hpp"
#include "runtime/machines/kv/requests.hpp"
#include "runtime/machines/kv/watching.hpp"
#include "runtime/messages/feed_messages.hpp"
#include "tests/harness/checks/linearizability.hpp"
#include "tests/harness/core/workload.hpp"
#include "tests/harness/workloads/models.hpp"

#include <algorithm>
#include <map>
#include <set>

namespace quorate::testing {

namespace {

/// What can be said of a map in which every value is put once and none is erased, without searching for an
/// order: a read finds a value that somebody put, not one that was certainly replaced before the read began,
/// nor nothing where something certainly stood; and what was refused is never found. Judged at the end, when
/// all is known.
class key_value_check : public check {
public:
  using check::check;
  [[nodiscard]] std::string_view name() const override { return "key value"; }

  void followed(const feed_row& row) override {
    std::optional<kvs::place> any;
    static_cast<void>(kvs::read_changes(row.bytes.view(), any, [&](const kvs::change& c) {
      if (const auto now = kvs::decode_entry(c.now))
        told_[c.at.main] = kvs::put(c.key, now->value);
    }));
  }

  void ended(const run_outcome& outcome) override {
    for (const auto& op : outcome.operations->list())
      if (op.kind == request_kind::write)
        puts_[op.key].emplace(op.argument, &op);
    for (const auto& op : outcome.operations->list())
      if (op.kind != request_kind::write && op.code == errc::ok)
        judge(op);
    for (const auto& [key, puts] : puts_)
      search(outcome.operations->list(), key);
    follow_revisions(outcome.operations->list());
  }

private:
  /// The store's revisions are an order that explains all answers, if they are what they say: each put has one of its own, later
  /// than all that were answered before it began; and a read finds the last put up to the revision at which it was made.
  void follow_revisions(const std::vector<operation>& list) {
    std::map<std::string, std::map<std::uint64_t, const operation*>> puts;
    std::map<std::uint64_t, const operation*> all;
    std::vector<std::pair<time_point, std::uint64_t>> answered;
    for (const auto& op : list) {
      if (op.kind != request_kind::write || op.code != errc::ok)
        continue;
      const auto revision = kvs::revision_in(op.result);
      if (!revision || !all.emplace(*revision, &op).second) {
        fail("operation " + std::to_string(op.number) + " has a revision that is none, or another put's");
        return;
      }
      puts[op.key][*revision] = &op;
      answered.emplace_back(*op.returned, *revision);
    }
    // Those who follow the store have had all of its changes up to the last one that they were told.
    for (const auto& [revision, op] : all) {
      // A forced recovery compacts the history, and a subscriber that was behind continues after it.
      const auto event = told_.lower_bound(revision);
      if (event != told_.end() &&
          (event->first == revision ? event->second != op->argument
                                    : event->first < revision + kvs::lost_revisions / 2))
        fail("operation " + std::to_string(op->number) + " has made revision " + std::to_string(revision) +
             ", and those who follow the store were told something else");
    }
    std::ranges::sort(answered);
    // The highest revision that was answered up to each moment.
    for (std::size_t i = 1; i < answered.size(); ++i)
      answered[i].second = std::max(answered[i].second, answered[i - 1].second);
    const auto floor = [&](time_point at) {
      const auto next =
          std::ranges::lower_bound(answered, at, {}, &std::pair<time_point, std::uint64_t>::first);
      return next == answered.begin() ? std::uint64_t{0} : std::prev(next)->second;
    };
    for (const auto& [revision, op] : all)
      if (revision <= floor(op->invoked))
        fail("operation " + std::to_string(op->number) + " has revision " + std::to_string(revision) +
             ", and a later one was answered before it began");
    for (const auto& op : list) {
      const auto found =
          op.kind != request_kind::write && op.code == errc::ok ? kvs::value_in(op.result) : std::nullopt;
      if (!found)
        continue;
      const auto who = "read " + std::to_string(op.number) + " of " + op.key;
      if (op.kind == request_kind::read && found->revision < floor(op.invoked))
        fail(who + " is older than what was answered before it began");
      const auto& of_key = puts[op.key];
      const auto next = of_key.upper_bound(found->revision);
      // Puts whose answers were lost may lie in between.
      if (next != of_key.begin() && found->changed_at < std::prev(next)->first)
        fail(who + " at revision " + std::to_string(found->revision) + " does not see the put of revision " +
             std::to_string(std::prev(next)->first));
      if (const auto put = of_key.find(found->changed_at);
          put != of_key.end() && found->value && put->second->argument != kvs::put(op.key, *found->value))
        fail(who + " finds another value than revision " + std::to_string(found->changed_at) + " has put");
    }
  }

  /// Is there an order of the operations on this key that explains all answers at once?
  void search(const std::vector<operation>& list, const std::string& key) {
    std::vector<timed<key_model::operation>> timeline;
    std::vector<std::uint64_t> numbers;
    for (const auto& op : list) {
      if (op.key != key)
        continue;
      timed<key_model::operation> one{{}, op.invoked.count(), std::nullopt};
      if (op.code == errc::ok)
        one.returned = op.returned->count();
      if (op.kind == request_kind::write) {
        // What was refused never happened, and what is unknown and was never read may as well not have.
        if (op.fate() == fate::refused || (op.fate() == fate::unknown && !read_.contains(op.argument)))
          continue;
        one.what.what = key_model::kind::put;
        one.what.value = op.argument;
        // Puts and gets are all there is here, and every put's value is unlike all others.
        one.what.unseen = !read_.contains(op.argument);
      } else {
        const auto found = kvs::value_in(op.result);
        if (op.kind != request_kind::read || op.code != errc::ok || !found)
          continue;
        if (found->value)
          one.what.read = kvs::put(key, *found->value);
      }
      timeline.push_back(std::move(one));
      numbers.push_back(op.number);
    }
    const auto found = linearizability_checker<key_model>{{}, search_steps_max}.check(timeline);
    searched(found.what == linearizability_result::verdict::gave_up);
    if (found.what == linearizability_result::verdict::not_linearizable)
      fail("no order explains the history of " + key + " beyond " + std::to_string(found.explained) +
           " operations, nor gets past operation " + std::to_string(numbers.at(found.stuck_at)));
  }

  void judge(const operation& read) {
    const auto found = kvs::value_in(read.result);
    const auto who =
        "read " + std::to_string(read.number) + " on " + quorate::text(read.at) + " of " + read.key;
    if (!found) {
      fail(who + " has an answer that is none");
      return;
    }
    const auto& puts = puts_[read.key];
    const operation* source = nullptr;
    if (found->value) {
      const auto put = puts.find(kvs::put(read.key, *found->value));
      if (put == puts.end() || put->second->invoked > *read.returned) {
        fail(who + " finds what nobody has put");
        return;
      }
      source = put->second;
      read_.insert(put->first);
      if (source->fate() == fate::refused)
        fail(who + " finds what operation " + std::to_string(source->number) + " was refused");
    }
    if (read.kind != request_kind::read)
      return;
    for (const auto& [body, other] : puts) {
      const auto before_read = other->fate() == fate::done && *other->returned < read.invoked;
      const auto behind_source = source == nullptr || (source->returned && source->fate() == fate::done &&
                                                       *source->returned < other->invoked);
      if (other != source && before_read && behind_source)
        fail(who + " does not see operation " + std::to_string(other->number));
    }
  }

  std::map<std::uint64_t, std::string> told_;                            ///< revision -> command
  std::set<std::string> read_;                                           ///< commands whose value was found
  std::map<std::string, std::map<std::string, const operation*>> puts_;  ///< key -> command -> operation
};

class puts_and_gets : public workload {
public:
  [[nodiscard]] machine_factory make_machine() const override {
    return [] { return std::make_unique<key_value>(); };
  }
  [[nodiscard]] std::string machine() const override { return "key_value"; }

  [[nodiscard]] client_call write(prng& random, std::uint64_t number, std::uint64_t bytes_max) override {
    auto value = std::to_string(number) + ".";
    value.append(random.between(0, bytes_max), 'x');
    auto key = draw_key(random);
    auto body = kvs::put(key, value);
    return {request_kind::write, std::move(key), std::move(body)};
  }
  [[nodiscard]] client_call read(prng& random) override {
    const auto key = draw_key(random);
    return {request_kind::read, key, kvs::get(key)};
  }
  [[nodiscard]] client_call read_all() override { return {request_kind::read, "k0", kvs::get("k0")}; }
  [[nodiscard]] std::unique_ptr<check> make_check(verdict& result) override {
    return std::make_unique<key_value_check>(result);
  }

private:
  static std::string draw_key(prng& random) { return "k" + std::to_string(random.below(4)); }
};

}  // namespace

std::unique_ptr<workload> key_value_workload() {
  return std::make_unique<puts_and_gets>();
}

}  // namespace quorate::testing
