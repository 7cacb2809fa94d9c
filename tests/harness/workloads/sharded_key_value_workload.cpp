// SPDX-License-Identifier: BSD-3-Clause
// The key-value store as the clients of a keyspace see it.
#include "runtime/machines/kv/kv.pb.h"
#include "runtime/machines/kv/requests.hpp"
#include "tests/harness/core/workload.hpp"

#include <set>

namespace quorate::testing {

namespace {

constexpr char lasting_prefix = 'k';
constexpr char expiring_prefix = 't';

/// Reduces one shard's history to puts and gets, for the check of `key_value_workload`. A scan counts as a get of every key.
/// Keys with a TTL are never read: the simulator checks that they expire before their shard sleeps.
class scans_as_gets : public check {
public:
  scans_as_gets(verdict& result, std::unique_ptr<check> plain) : check(result), plain_(std::move(plain)) {}
  [[nodiscard]] std::string_view name() const override { return plain_->name(); }

  void followed(const feed_row& row) override { plain_->followed(row); }

  void ended(const run_outcome& outcome) override {
    history plain;
    std::set<std::string> keys;
    std::vector<const operation*> scans;
    for (const auto& op : outcome.operations->list()) {
      if (op.key.starts_with(lasting_prefix)) {
        keys.insert(op.key);
        plain.add(op);
        continue;
      }
      if (op.key.empty() && op.code == errc::ok)
        scans.push_back(&op);
      // A failed read keeps the numbers of the other operations.
      operation skipped;
      skipped.kind = request_kind::read_local;
      plain.add(std::move(skipped));
    }
    for (const auto* scan : scans)
      add_gets(*scan, keys, plain);
    plain_->ended({&plain, outcome.nodes});
  }

private:
  void add_gets(const operation& scan, std::set<std::string> keys, history& to) {
    kvs::msg::RangeAnswer all;
    if (!all.ParseFromString(scan.result))
      return fail("scan " + std::to_string(scan.number) + " has a response that cannot be parsed");
    for (const auto& entry : all.entries())
      keys.insert(entry.key());
    for (const auto& key : keys) {
      kvs::msg::RangeAnswer one;
      one.set_revision(all.revision());
      for (const auto& entry : all.entries())
        if (entry.key() == key)
          *one.add_entries() = entry;
      auto get = scan;
      get.key = key;
      get.result = one.SerializeAsString();
      to.add(std::move(get));
    }
  }

  std::unique_ptr<check> plain_;
};

class sharded_puts_and_scans : public workload {
public:
  [[nodiscard]] machine_factory make_machine() const override { return plain_->make_machine(); }
  [[nodiscard]] std::string machine() const override { return plain_->machine(); }

  [[nodiscard]] client_call write(prng& random, std::uint64_t number, std::uint64_t bytes_max) override {
    const auto expires = random.chance(6);
    auto key = draw_key(expires ? expiring_prefix : lasting_prefix, random);
    kvs::msg::Command command;
    auto& put = *command.mutable_put();
    put.set_key(key);
    put.set_value(std::to_string(number) + "." + std::string(random.between(0, bytes_max), 'x'));
    if (expires)
      put.set_ttl_ms(static_cast<std::int64_t>(random.between(50, 1'200)));
    return {request_kind::write, std::move(key), command.SerializeAsString()};
  }
  [[nodiscard]] client_call read(prng& random) override {
    if (random.chance(25))
      return read_all();
    const auto key = draw_key(lasting_prefix, random);
    return {request_kind::read, key, kvs::get(key)};
  }
  [[nodiscard]] client_call read_all() override {
    kvs::msg::Query query;
    query.mutable_range()->set_key(std::string{lasting_prefix});
    query.mutable_range()->set_range_end(std::string{static_cast<char>(lasting_prefix + 1)});
    return {request_kind::read, {}, query.SerializeAsString()};
  }
  [[nodiscard]] std::unique_ptr<check> make_check(verdict& result) override {
    return std::make_unique<scans_as_gets>(result, plain_->make_check(result));
  }
  [[nodiscard]] bool needs_final_read() const override { return false; }
  [[nodiscard]] std::vector<std::string>
  own_responses(std::span<const std::string_view> responses,
                const std::function<bool(std::string_view)>& is_own) const override {
    std::vector<std::string> found;
    for (const auto response : responses) {
      kvs::msg::RangeAnswer all;
      static_cast<void>(all.ParseFromString(std::string{response}));
      kvs::msg::RangeAnswer own;
      own.set_revision(all.revision());
      for (const auto& entry : all.entries())
        if (is_own(entry.key()))
          *own.add_entries() = entry;
      if (own.entries_size() > 0)
        found.push_back(own.SerializeAsString());
    }
    // No key is ever erased, so this counts as a read of the empty store.
    if (found.empty()) {
      kvs::msg::RangeAnswer empty;
      empty.set_revision(1);
      found.push_back(empty.SerializeAsString());
    }
    return found;
  }

private:
  /// Half of the keys have one of two tags.
  static std::string draw_key(char prefix, prng& random) {
    constexpr std::uint64_t keys = 12;
    const auto n = random.below(keys);
    return prefix + (n < keys / 2 ? "" : "{" + std::to_string(n % 2) + "}") + std::to_string(n);
  }

  std::unique_ptr<workload> plain_ = key_value_workload();
};

}  // namespace

std::unique_ptr<workload> sharded_key_value_workload() {
  return std::make_unique<sharded_puts_and_scans>();
}

}  // namespace quorate::testing
