// SPDX-License-Identifier: BSD-3-Clause
// The shards of a workflow's keyspace, each as one replica, with a courier that delays and repeats letters.
#pragma once

#include "actors/prng.hpp"
#include "actors/probe_view.hpp"
#include "runtime/framework/effects/effect_tables.hpp"
#include "runtime/framework/host/actor_host.hpp"
#include "runtime/shards/shard_scope.hpp"
#include "runtime/state/machine_view.hpp"
#include "runtime/state/store_keys.hpp"
#include "tests/workflows/program.hpp"

#include <functional>
#include <map>
#include <memory>
#include <vector>

namespace workflows_test {

class model_keyspace {
public:
  using backup = std::vector<std::map<std::string, std::string>>;

  model_keyspace(const script::function& body, std::uint32_t shards, std::uint32_t level = UINT32_MAX)
      : actors_(std::make_shared<const std::vector<quorate::replicated_actor>>(release(body))),
        level_(level) {
    load(backup(shards));
  }

  [[nodiscard]] quorate::batch_state& rows_of(std::string_view key) { return shard_of(key).rows; }

  quorate::machine_answer execute(const quorate::actor_request& request) {
    auto& target = shard_of(request.key);
    return request.is_query ? target.host.query(request.body.view().substr(1), target.rows)
                            : apply(target, request.body, quorate::command_kind::machine);
  }
  /// In the first shard.
  quorate::machine_answer execute(const quorate::effect_wire::Request& request) {
    return apply(*shards_.front(), quorate::encode_effects_request(request), quorate::command_kind::machine);
  }

  /// Returns each shard's response to a query.
  std::vector<std::string> ask_all(const quorate::actor_request& query) {
    std::vector<std::string> responses;
    for (auto& one : shards_) {
      auto answer = one->host.query(query.body.view().substr(1), one->rows);
      REQUIRE_MESSAGE(answer.code == quorate::errc::ok, answer.body);
      responses.push_back(std::move(answer.body));
    }
    return responses;
  }
  /// As `quorate erase` does.
  void erase_key(const std::string& actor, const std::string& key) {
    quorate::effect_wire::Request request;
    request.mutable_repair()->set_action(quorate::effect_wire::Repair::ERASE_KEYS);
    request.mutable_repair()->mutable_of()->set_actor(actor);
    request.mutable_repair()->mutable_of()->set_key(key);
    apply(shard_of(actor + '/' + key), quorate::encode_effects_request(request),
          quorate::command_kind::machine);
  }

  /// Runs the due timers of each shard, prunes it, and with this probability delivers its letters.
  void step(quorate::prng& random, double delivery_percent = 100) {
    for (auto& one : shards_) {
      quorate::effect_wire::Request tick;
      tick.mutable_tick();
      apply(*one, quorate::encode_effects_request(tick), quorate::command_kind::node);
      if (one->host.needs_pruning(one->rows) && random.chance(delivery_percent))
        one->host.prune(one->rows);
      for (std::uint32_t target = 0; target < shards_.size(); ++target)
        if (random.chance(delivery_percent))
          deliver(*one, target, random.chance(delivery_percent));
    }
  }

  [[nodiscard]] backup back_up() const {
    backup all;
    for (const auto& one : shards_)
      one->rows.scan({}, {}, [&rows = all.emplace_back()](std::string_view key, std::string_view row) {
        return rows.emplace(key, row).second;
      });
    return all;
  }
  void restore(const backup& all) {
    load(all);
    for (auto& one : shards_)
      one->host.skip_past(one->rows, ++index_);
  }
  void split() {
    backup doubled;
    for (const auto& rows : back_up())
      doubled.insert(doubled.end(), 2, rows);
    load(doubled);
    for (auto& one : shards_) {
      REQUIRE(!one->host.check_split(one->rows));
      one->host.inherit(one->rows, static_cast<std::uint32_t>(doubled.size() / 2));
    }
  }
  void raise_level(std::uint32_t level) {
    level_ = level;
    load(back_up());
  }

  /// The number of rows with this prefix in all shards.
  [[nodiscard]] std::size_t count_rows(std::string_view prefix) const {
    std::size_t count = 0;
    for (const auto& one : shards_)
      one->rows.scan(prefix, quorate::store_keys::end_of(prefix), [&](auto, auto) { return ++count > 0; });
    return count;
  }
  [[nodiscard]] std::size_t shards() const { return shards_.size(); }

  std::uint64_t time_ms = 1'000'000;
  std::function<void(quorate::effect_wire::Letter&)> damage = [](auto&) {
  };  ///< gets each letter between shards

private:
  struct shard {
    shard(const quorate::actor_host::actor_list& actors, std::uint32_t level)
        : rows{&nothing, level}, host{actors} {}

    quorate::probe_view nothing;
    quorate::batch_state rows;
    quorate::actor_host host;
  };

  [[nodiscard]] std::uint32_t number_of(std::string_view key) const {
    return quorate::shard_of(key, static_cast<std::uint32_t>(shards_.size()));
  }
  [[nodiscard]] shard& shard_of(std::string_view key) { return *shards_[number_of(key)]; }

  void load(const backup& all) {
    shards_.clear();
    for (const auto& rows : all) {
      auto& one = *shards_.emplace_back(std::make_unique<shard>(actors_, level_));
      for (const auto& [key, row] : rows)
        one.rows.put(key, row);
      one.host.set_shard(script::keyspace, static_cast<std::uint32_t>(shards_.size() - 1));
      one.host.run_in_shard(static_cast<std::uint32_t>(all.size()));
      one.host.enable(one.host.features(), one.rows);
    }
  }

  quorate::machine_answer apply(shard& target, const quorate::payload& body, quorate::command_kind kind) {
    quorate::command_view command{};
    command.kind = kind;
    command.body = body.view().substr(1);
    command.time_ms = time_ms;
    std::vector<quorate::machine_answer> answers;
    target.host.apply(quorate::log_index{++index_}, {&command, 1}, target.rows, answers);
    return answers.at(0);
  }

  void deliver(shard& source, std::uint32_t target, bool is_acknowledged) {
    namespace layout = quorate::effect_rows;
    quorate::effect_wire::Request request;
    auto& letters = *request.mutable_deliver()->mutable_letters();
    source.rows.scan(layout::key(layout::outbox, quorate::read_effects_head(source.rows).outbox_first()),
                     quorate::store_keys::end_of(layout::outbox),
                     [&](std::string_view, std::string_view row) {
                       auto letter = layout::parse<quorate::effect_wire::Letter>(row);
                       damage(letter);
                       if (number_of(quorate::qualified_key(letter.to())) == target)
                         letters.Add(std::move(letter));
                       return true;
                     });
    if (letters.empty())
      return;
    request.mutable_deliver()->set_shards(static_cast<std::uint32_t>(shards_.size()));
    const auto receipt = layout::parse<quorate::effect_wire::Receipt>(
        apply(*shards_[target], quorate::encode_effects_request(request), quorate::command_kind::node).body);
    quorate::effect_wire::Request ack;
    for (const auto& letter : letters)
      if (is_acknowledged && receipt.has_last() && letter.number() <= receipt.last())
        ack.mutable_ack()->add_numbers(letter.number());
    if (ack.has_ack())
      apply(source, quorate::encode_effects_request(ack), quorate::command_kind::node);
  }

  quorate::actor_host::actor_list actors_;
  std::uint32_t level_;
  std::vector<std::unique_ptr<shard>> shards_;
  std::uint64_t index_ = 0;
};

}  // namespace workflows_test
