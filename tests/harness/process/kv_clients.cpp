// SPDX-License-Identifier: BSD-3-Clause
#include "tests/harness/process/kv_clients.hpp"

#include "actors/prng.hpp"
#include "tests/harness/process/etcd_key_client.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <iterator>
#include <set>

namespace quorate::testing {

namespace {

constexpr auto timeout = std::chrono::milliseconds{2'000};
constexpr auto beyond_timeout = std::chrono::milliseconds{5'000};  // nodes may be frozen for seconds
constexpr auto think = std::chrono::milliseconds{4};
constexpr std::uint64_t keys = 6;
constexpr auto heard_within = std::chrono::seconds{30};

std::int64_t count_of(std::chrono::steady_clock::time_point at) {
  return at.time_since_epoch().count();
}

key_reply put_over_http(http_client& http, const std::string& target, const std::string& value) {
  using enum key_reply::fate;
  const auto reply = http.request("PUT", target, value);
  if (!reply || reply->status == 504)
    return {reply || http.sent() ? unknown : refused};
  if (reply->status == 503 || reply->status == 429 || reply->status == 507)
    return {refused};
  if (reply->status != 200)
    return {.what = unexpected, .error = std::to_string(reply->status) + " " + reply->body.substr(0, 200)};
  const auto answer = nlohmann::json::parse(reply->body, nullptr, false);
  return {executed, answer.is_object() ? answer.value("revision", std::int64_t{0}) : 0};
}

key_reply get_over_http(http_client& http, const std::string& target) {
  const auto reply = http.get(target);
  if (!reply || (reply->status != 200 && reply->status != 404))
    return {};
  return {key_reply::fate::executed, 0, reply->status == 200 ? std::optional{reply->body} : std::nullopt};
}

}  // namespace

kv_clients::kv_clients(std::string name, const std::vector<endpoint>& nodes, client_options peers,
                       std::vector<endpoint> etcd)
    : name_(std::move(name)), etcd_(std::move(etcd)), seen_(nodes.size()), client_(std::move(peers)) {
  watch_ = kv{client_}.watch(
      name_,
      [this](const kv_watch::events& now) {
        const std::lock_guard lock{mutex_};
        if (!told_.empty() && now.revision <= told_.rbegin()->first)
          watch_wrong_ += "the watch of " + name_ + " tells revision " + std::to_string(now.revision) +
                          " behind " + std::to_string(told_.rbegin()->first) + "\n";
        for (const auto& e : now.list)
          told_[now.revision] = e.kv().key() + "=" + e.kv().value();
      },
      [this](const failure& why) {
        const std::lock_guard lock{mutex_};
        watch_wrong_ += "the watch of " + name_ + " has ended: " + why.message + "\n";
      });
  for (std::size_t i = 0; i < nodes.size(); ++i)
    threads_.emplace_back([this, i, at = nodes[i]] { run(i, at); });
}

kv_clients::~kv_clients() {
  stopping_ = true;
  for (auto& t : threads_)
    if (t.joinable())
      t.join();
}

void kv_clients::run(std::size_t number, const endpoint& at) {
  auto& own = seen_[number];
  http_client http{at, timeout + beyond_timeout};
  std::optional<etcd_key_client> grpc;
  if (!etcd_.empty())
    grpc.emplace(etcd_[number], timeout, timeout + beyond_timeout);
  prng random{number + 1};
  const auto limit = "timeout_ms=" + std::to_string(timeout.count());
  struct mayfly {
    std::string key;
    clock::time_point ends;
  };
  std::vector<mayfly> alive;
  for (std::uint64_t n = 1; !stopping_; ++n) {
    std::this_thread::sleep_for(think);
    const auto key = name_ + std::to_string(random.below(keys));
    const auto from = clock::now();
    if (random.chance(3)) {
      const auto ttl = std::chrono::milliseconds{random.between(500, 4'000)};
      const auto one = name_ + "-lives-" + std::to_string(number) + "-" + std::to_string(n);
      const auto reply =
          http.request("PUT", "/kv/" + one + "?ttl_ms=" + std::to_string(ttl.count()) + "&" + limit, "x");
      if (reply && reply->status == 200)
        alive.push_back({one, clock::now() + ttl});
      continue;
    }
    if (random.chance(5) && !alive.empty()) {
      const auto chosen = alive[random.below(alive.size())];
      const auto reply = http.get("/kv/" + chosen.key + "?" + limit);
      if (reply && reply->status == 404 && clock::now() < chosen.ends)
        own.wrong += chosen.key + " has ended too early\n";
      std::erase_if(alive, [&](const mayfly& m) { return m.ends <= from; });
      continue;
    }
    timed<key_model::operation> op;
    op.invoked = count_of(from);
    const auto over_grpc = grpc && random.chance(50);
    const auto target = "/kv/" + key + "?" + limit;
    if (random.chance(50)) {
      op.what.what = key_model::kind::put;
      op.what.value = std::to_string(number) + "." + std::to_string(n);
      const auto reply =
          over_grpc ? grpc->put(key, op.what.value) : put_over_http(http, target, op.what.value);
      if (reply.what == key_reply::fate::unexpected)
        own.wrong += "PUT: " + reply.error + "\n";
      if (reply.what == key_reply::fate::unexpected || reply.what == key_reply::fate::refused)
        continue;
      if (reply.what == key_reply::fate::executed) {
        op.returned = count_of(clock::now());
        if (!own.puts.emplace(reply.revision, key + "=" + op.what.value).second)
          own.wrong += "two puts have revision " + std::to_string(reply.revision) + "\n";
        ++acknowledged_;
        acknowledged_by_etcd_ports_ += over_grpc ? 1 : 0;
      }
    } else {
      auto reply = over_grpc ? grpc->get(key) : get_over_http(http, target);
      if (reply.what != key_reply::fate::executed)
        continue;
      op.returned = count_of(clock::now());
      op.what.read = std::move(reply.value);
    }
    own.by_key[key].push_back(std::move(op));
  }
}

void kv_clients::wait_for_watch(std::int64_t revision) {
  for (const auto until = clock::now() + heard_within; clock::now() < until;) {
    {
      const std::lock_guard lock{mutex_};
      if (!watch_wrong_.empty() || (!told_.empty() && told_.rbegin()->first >= revision))
        return;
    }
    std::this_thread::sleep_for(std::chrono::milliseconds{20});
  }
}

std::string kv_clients::stop() {
  stopping_ = true;
  for (auto& t : threads_)
    if (t.joinable())
      t.join();
  std::string wrong;
  kv_history all;
  for (auto& one : seen_) {
    wrong += one.wrong;
    for (auto& [key, list] : one.by_key)
      std::ranges::move(list, std::back_inserter(all.by_key[key]));
    for (auto& [revision, what] : one.puts)
      if (!all.puts.emplace(revision, what).second)
        wrong += "two puts have revision " + std::to_string(revision) + "\n";
  }
  if (!all.puts.empty())
    wait_for_watch(all.puts.rbegin()->first);
  watch_.reset();
  all.told = std::move(told_);
  return wrong + watch_wrong_ + violations(std::move(all));
}

std::string violations(kv_history history) {
  std::string wrong;
  for (auto& [key, list] : history.by_key) {
    std::set<std::string> read;
    for (const auto& op : list)
      if (op.what.read)
        read.insert(*op.what.read);
    for (auto& op : list)
      op.what.unseen = op.what.what == key_model::kind::put && !read.contains(op.what.value);
    // What nobody knows of and nobody has seen may as well not have happened.
    std::erase_if(list, [](const auto& op) { return !op.returned && op.what.unseen; });
    const auto found = linearizability_checker<key_model>{{}, search_steps_max}.check(list);
    if (found.what == linearizability_result::verdict::not_linearizable)
      wrong += "no order explains what was put to and read from " + key + "\n";
  }
  if (history.told.empty())
    return wrong + (history.puts.empty() ? "" : "the watch has told nothing\n");
  for (auto put = history.puts.lower_bound(history.told.begin()->first);
       put != history.puts.end() && wrong.size() < 2'000; ++put) {
    const auto found = history.told.find(put->first);
    if (found == history.told.end() || found->second != put->second)
      wrong += "the watch tells " + (found == history.told.end() ? "nothing" : found->second) +
               " at revision " + std::to_string(put->first) + ", and not " + put->second + "\n";
  }
  return wrong;
}

}  // namespace quorate::testing
