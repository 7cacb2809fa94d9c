// SPDX-License-Identifier: BSD-3-Clause
#include "tests/process/secrecy/twin_stores.hpp"

#include "actors/service.hpp"
#include "actors/wording.hpp"
#include "runtime/framework/effects/workflow_requests.hpp"
#include "runtime/machines/append_log_format.hpp"
#include "runtime/machines/kv/kv.pb.h"
#include "runtime/shards/shard_scope.hpp"
#include "tests/harness/sim/explore.hpp"
#include "tests/process/secrecy/exceptions.hpp"
#include "tests/tier.hpp"

#include <algorithm>
#include <numeric>

namespace quorate::testing::secrecy {

namespace {

constexpr int first_writes = 8;
constexpr int writes_per_round = 2;

bool alice_may_write(const std::string& keyspace, service_id service, std::string_view key) {
  return keyspace != "closed" && std::ranges::any_of(alice_grants, [&](const alice_grant& grant) {
           return grant.write && grant.service == service && key.starts_with(grant.prefix);
         });
}

std::vector<std::int64_t> foreign_lease_ids() {
  std::vector ids{one_sided_lease};
  ids.insert(ids.end(), others_leases.begin(), others_leases.end());
  ids.insert(ids.end(), unowned_leases.begin(), unowned_leases.end());
  return ids;
}

/// The part of `text` around its first difference from `other`.
std::string differing_part(const std::string& text, const std::string& other) {
  const auto at = static_cast<std::size_t>(std::ranges::mismatch(text, other).in1 - text.begin());
  return printable(text.substr(at - std::min<std::size_t>(at, 200), 500));
}

template <class Message>
Message parsed_as(const std::string& bytes) {
  Message message;
  if (!message.ParseFromString(bytes))
    throw std::logic_error{"a response is not a " + std::string{message.GetTypeName()}};
  return message;
}

}  // namespace

twin_stores::twin_stores(std::uint64_t seed, tested_store& first, tested_store& second, twin_options options)
    : stores_{&first, &second}, options_(std::move(options)),
      random_(3 * seed), secret_{random_fields{3 * seed + 1}, random_fields{3 * seed + 2}} {
  if (options_.real_nodes)
    keyspaces_ = {"", "open", "closed"};
  for (const std::size_t twin : {0U, 1U}) {
    for (const auto id : unowned_leases) {
      grant_lease(twin, "", id);
      kvs::msg::Command put;
      put.mutable_put()->set_key("held/" + std::to_string(id) + secret_[twin].value());
      put.mutable_put()->set_lease(id);
      require(twin, "", kv_request(put));
    }
    stores_[twin]->add_users();
    for (const auto id : others_leases)
      grant_lease(twin, secret_[twin].chance(50) ? "bob" : "admin", id);
  }
  grant_lease(random_.below(2), "bob", one_sided_lease);
  for (const auto& keyspace : keyspaces_)
    for (int i = 0; i < first_writes; ++i)
      write_for_others(keyspace);
  if (others_data(0) == others_data(1))
    throw std::logic_error{"the two stores are equal"};
}

std::string twin_stores::require(std::size_t twin, const std::string& user, const raw_request& request) {
  auto response = stores_[twin]->send(user, request);
  if (!response.ok)
    throw influence{"a request of " + quoted(user) + " has failed: " + request.text() + ": " + response.body};
  return std::move(response.body);
}

std::string twin_stores::send_as_admin(std::size_t twin, const raw_request& request) {
  return require(twin, "admin", request);
}

void twin_stores::grant_lease(std::size_t twin, const std::string& user, std::int64_t id) {
  kvs::msg::Command command;
  command.mutable_grant()->set_id(id);
  command.mutable_grant()->set_ttl(long_ttl + static_cast<std::int64_t>(secret_[twin].below(1'000)));
  require(twin, user, kv_request(command));
}

std::string twin_stores::idempotency_key() {
  return "k" + std::to_string(random_.below(2 * bobs_writes_ + 8));
}

raw_request twin_stores::secret_transaction(std::size_t twin, const std::string& keyspace) {
  auto& secret = secret_[twin];
  const auto& tag = random_.tag();
  kvs::msg::Command command;
  auto& txn = *command.mutable_txn();
  auto& readable = *txn.add_success()->mutable_put();
  readable.set_key("pub/" + tag + "x");
  readable.set_value(keyspace == "closed" ? secret.value() : std::to_string(bobs_writes_));
  std::vector keys{"hr/" + tag + "x", "hr/" + tag + "y", "shop." + tag + "x", "shop0" + tag + "x"};
  if (keyspace == "closed")
    keys.push_back("shop/" + tag + "x");
  for (const auto& key : keys) {
    if (secret.chance(25))
      continue;
    if (secret.chance(35)) {
      txn.add_success()->mutable_delete_range()->set_key(key);
      continue;
    }
    auto& put = *txn.add_success()->mutable_put();
    put.set_key(key);
    put.set_value(secret.value());
    if (keyspace.empty() && secret.chance(50))
      put.set_lease(secret.chance(70) ? secret.one_of(others_leases) : secret.one_of(unowned_leases));
    else if (secret.chance(30))
      put.set_ttl_ms(long_ttl);
  }
  return kv_request(command, tag);
}

void twin_stores::write_for_others(const std::string& keyspace) {
  random_.begin_request();
  const auto tag = random_.tag();
  const auto own_key = "shop/" + tag + random_.one_of(std::array{"x", "y", "z"});
  const auto own_value = random_.value();
  const auto unreadable_key = random_.one_of(std::array{"shop", "shop0"});
  for (const std::size_t twin : {0U, 1U}) {
    auto& secret = secret_[twin];
    const auto write = [&](const std::string& user, raw_request request) {
      request.keyspace = keyspace;
      return require(twin, user, request);
    };
    write("admin", secret_transaction(twin, keyspace));
    write("bob", put_request(own_key, keyspace == "closed" ? secret.value() : own_value));
    write("bob", put_request("drop/" + tag + "x", secret.value()));
    auto put = put_request(unreadable_key, secret.value());
    put.idempotency = "k" + std::to_string(2 * bobs_writes_ + secret.below(2));
    const auto revision = parsed_as<kvs::msg::Answer>(write("bob", put)).revision();
    if (keyspace.empty())
      random_.set_newest_revision(revision);
    const auto foreign_key = "hr/" + tag + secret.one_of(std::array{"x", "y"});
    // Her grant for the log is narrower than that for the key-value store.
    write("bob", append_request(tag == "{b}" && secret.chance(50) ? own_key : foreign_key,
                                std::to_string(secret.below(1'000))));
    if (options_.bank)
      write("bob", bank_request(*options_.bank, keyspace == "closed" ? own_key : foreign_key,
                                static_cast<std::int64_t>(1 + secret.below(9))));
  }
  if (options_.real_nodes)
    start_runs_for_others(keyspace);
  ++bobs_writes_;
}

void twin_stores::start_runs_for_others(const std::string& keyspace) {
  const auto tag = random_.tag();
  for (const std::size_t twin : {0U, 1U}) {
    auto& secret = secret_[twin];
    const auto write = [&](raw_request request) {
      request.keyspace = keyspace;
      require(twin, "bob", request);
    };
    const auto amount = static_cast<std::int64_t>(1 + secret.below(1'000));
    const auto is_closed = keyspace == "closed";
    auto foreign_key = (is_closed ? "shop/" : secret.one_of(std::array{"hr/", "shop.", "shop0"})) + tag + "x";
    if (secret.chance(70))
      foreign_key += std::to_string(amount);
    write(start_request(foreign_key, amount));
    write(secret.chance(50) ? cancel_request(foreign_key) : start_request(foreign_key, amount));
    write(start_request("drop/" + tag + "x", amount + 1));  // alice's starts must not guess it
    // It has ended, so alice does not wait for its result.
    write(start_request("pub/" + tag + "x", is_closed ? amount : 1));
    write(cancel_request("pub/" + tag + "x"));
  }
}

std::string twin_stores::others_data_in(std::size_t twin, const std::string& keyspace, std::uint32_t shard) {
  const auto read = [&](raw_request request) {
    request.keyspace = keyspace;
    if (!keyspace.empty())
      request.shard = shard;
    return send_as_admin(twin, request);
  };
  std::string text = "keyspace " + quoted(keyspace) + ": ";
  kvs::msg::Query query;
  query.mutable_range()->set_key(std::string(1, '\0'));
  query.mutable_range()->set_range_end(std::string(1, '\0'));
  auto keys = parsed_as<kvs::msg::RangeAnswer>(read(kv_request(query)));
  for (auto& entry : *keys.mutable_entries())
    if (!alice_may_write(keyspace, key_value_service, entry.key()))
      text += comparable(entry, options_.real_nodes) + "; ";

  query.set_status(true);
  const auto status = parsed_as<kvs::msg::Status>(read(kv_request(query)));
  text += "history";
  for (const auto number : {status.compacted(), status.history_revisions_max(), status.history_bytes_max()})
    text += " " + std::to_string(number);

  log_query all{.limit = limits::log_page_entries_max};
  for (auto more = true; more;) {
    const auto bytes = read({true, std::string{to_service(append_log_service, encode(all)).view()}});
    const auto page = decode_log_page(bytes).value();
    for (const auto& entry : page.entries)
      if (!alice_may_write(keyspace, append_log_service, entry.key))
        text.append("; log ").append(entry.key).append(" ").append(entry.value);
    all.from = page.next;
    more = page.next < page.end;
  }

  for (const std::string account : {"hr/{a}x", "hr/{b}x", "hr/{a}y", "shop/{a}x"})
    if (options_.bank && !alice_may_write(keyspace, 2, "bank/" + account) &&
        (keyspace.empty() || shard_of(account, keyspace_shards) == shard))
      text += "; account " + account + " " + read(bank_request(*options_.bank, account, 0));

  if (!options_.real_nodes)
    return text;
  workflow_wire::List list;
  list.set_limit(limits::listed_runs_max);
  auto listing = parsed_as<workflow_wire::Listing>(read(list_request(list)));
  for (auto& run : *listing.mutable_runs())
    if (!alice_may_write(keyspace, actor_service, "payout/" + run.key()))
      text += "; run " + comparable(run, true);
  return text;
}

std::string twin_stores::others_data(std::size_t twin) {
  std::string text;
  for (const auto& keyspace : keyspaces_)
    for (std::uint32_t shard = 0; shard < (keyspace.empty() ? 1 : keyspace_shards); ++shard)
      text += others_data_in(twin, keyspace, shard) + "\n";
  for (const auto id : foreign_lease_ids())
    text += lease_text(twin, id);
  return text;
}

std::string twin_stores::lease_text(std::size_t twin, std::int64_t id) {
  kvs::msg::Query query;
  query.mutable_lease()->set_id(id);
  query.mutable_lease()->set_keys(true);
  auto leases = parsed_as<kvs::msg::LeaseAnswers>(send_as_admin(twin, kv_request(query)));
  return "lease " + comparable(*leases.mutable_list(0), options_.real_nodes) + "\n";
}

void twin_stores::run_round(int requests, const std::function<void()>& request) {
  for (const auto& keyspace : keyspaces_)
    for (int i = 0; i < writes_per_round; ++i)
      write_for_others(keyspace);
  const std::array before{others_data(0), others_data(1)};
  for (const auto id : foreign_lease_ids())
    leases_before_[id] = lease_text(0, id);
  for (int i = 0; i < requests; ++i)
    request();
  leases_before_.clear();
  for (const std::size_t twin : {0U, 1U})
    if (const auto after = others_data(twin); after != before[twin])
      throw influence{"alice has changed other users' data\nbefore: " + differing_part(before[twin], after) +
                      "\nafter:  " + differing_part(after, before[twin])};
}

std::string twin_stores::compare(const std::string& request,
                                 const std::function<std::string(std::size_t twin)>& respond) {
  auto first = respond(0);
  const auto second = respond(1);
  if (first != second)
    throw influence{"a response depends on other users' data\nrequest: " + request + "\nfirst:  " +
                    differing_part(first, second) + "\nsecond: " + differing_part(second, first)};
  for (const auto id : random_.drawn_leases())
    if (const auto before = leases_before_.find(id); before != leases_before_.end())
      if (const auto after = lease_text(0, id); after != before->second)
        throw influence{"alice has changed another user's lease\nrequest: " + request +
                        "\nbefore: " + before->second + "after:  " + after};
  return first;
}

bool twin_stores::compare_raw_request(const sender& send, field_coverage& coverage) {
  auto request = options_.real_nodes && random_.chance(15)
                     ? random_workflow_request(random_)
                     : random_raw_request(random_, options_.bank.value_or(bank_messages{}));
  if (options_.real_nodes && random_.chance(40)) {
    request.keyspace = random_.chance(85) ? "open" : "closed";
    if (random_.chance(70))
      request.shard = shard_of(random_.tag(), keyspace_shards);
  }
  if (!request.is_query && random_.chance(10))
    request.idempotency = idempotency_key();
  const auto result = compare(request.text(), [&](std::size_t twin) {
    const auto response = send(twin, request);
    if (!response.ok || request.response_type == nullptr)
      return (response.ok ? "ok " : "error ") + response.body;
    const std::unique_ptr<google::protobuf::Message> message{request.response_type->New()};
    if (!message->ParseFromString(response.body))
      throw std::logic_error{"the response to " + request.text() + " cannot be parsed"};
    return "ok " + comparable(*message, options_.real_nodes);
  });
  const auto succeeded = result.starts_with("ok");
  if (succeeded && request.message)
    coverage.add(*request.message);
  return succeeded;
}

std::string repeat_until_covered(int rounds_min, const std::function<std::string()>& round) {
  constexpr int rounds_max = 30;
  std::string missing;
  for (int i = 0; i < rounds_max && (i < rounds_min || !missing.empty()); ++i)
    missing = round();
  return missing;
}

std::vector<std::uint64_t> chosen_seeds(std::uint64_t full_count) {
  const auto wanted = run_options_of_environment();
  if (wanted.seed)
    return {*wanted.seed};
  std::vector<std::uint64_t> seeds(wanted.counted ? wanted.seeds : seeds_for_tier(full_count));
  std::iota(seeds.begin(), seeds.end(), wanted.first);
  return seeds;
}

}  // namespace quorate::testing::secrecy
