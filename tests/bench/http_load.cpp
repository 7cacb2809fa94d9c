// SPDX-License-Identifier: BSD-3-Clause
// http_load: writes to running nodes over keep-alive connections, and says how fast that was.
//
//   http_load --addresses=127.0.0.1:8101,127.0.0.1:8102,127.0.0.1:8103 --connections=64 --seconds=10
//   --bytes=100 --service=quorate|etcd
//   --keys=N           put random values to N keys, instead of appending to the log
//   --keyspace=NAME    put into this keyspace; needs --keys
//   --fill            write N other keys in order, again and again; needs --keys
//   --by-shard        the addresses stand for the keyspace's shards, and each gets only the keys of its shard
//   --post=PATH --body=TEXT   send this request instead
//   --rate=N           send N requests a second. With --json, one that fails or takes longer counts as 5 s
//   --skip-seconds=N   with --rate and --json: leave out the requests of the first N seconds
//   --until-eof        run until standard input ends, instead of for --seconds
//   --json             print the result as JSON
//
// Each connection has one request in flight and stays with its address; one thread, one epoll.

#include "tests/bench/parts/http_load.hpp"
#include "runtime/shards/shard_scope.hpp"
#include "tests/bench/parts/words.hpp"

#include <arpa/inet.h>

#include <algorithm>
#include <cstdio>
#include <random>

namespace {

using namespace quorate::bench;

/// False where one of them is no IPv4 address with a port.
bool read_nodes(const std::vector<std::string>& words, load_plan& plan) {
  for (const auto& word : words) {
    const auto colon = std::min(word.rfind(':'), word.size());
    const auto port = numbers(word.substr(std::min(colon + 1, word.size())));
    const quorate::testing::endpoint node{word.substr(0, colon),
                                          static_cast<std::uint16_t>(port.empty() ? 0 : port.front())};
    in_addr address{};
    if (port.size() != 1 || port.front() > 65'535 || ::inet_pton(AF_INET, node.host.c_str(), &address) != 1)
      return false;
    plan.nodes.push_back(node);
  }
  return !plan.nodes.empty();
}

/// Returns a source of PUT requests below `root`, for one thread. Client i gets keys of shard i modulo `shards`.
auto random_puts(std::string root, std::size_t keys, std::size_t bytes, std::uint32_t shards, bool fills) {
  return [root = std::move(root), keys, bytes, shards, fills, filled = std::size_t{0},
          random = std::mt19937_64{}](std::size_t client, std::uint64_t) mutable {
    std::string value;
    while (value.size() < bytes)
      for (auto bits = random(), left = std::uint64_t{8}; left > 0; --left, bits >>= 8U)
        value.push_back(static_cast<char>(bits));
    value.resize(bytes);
    std::string key;
    while (key.empty() || (shards > 1 && quorate::shard_of(key, shards) != client % shards))
      key = fills ? "fill" + std::to_string(filled++ % keys) : "load" + std::to_string(random() % keys);
    return http_request("PUT", root + "/kv/" + key, value);
  };
}

load_results run_until_eof(const load_plan& plan) {
  http_load load{plan};
  while (std::getchar() != EOF) {
  }
  return load.stop();
}

void print_as_json(const load_results& seen) {
  // Includes the responses that arrived after the last request was sent, which may be the slowest.
  const auto all = seen.between(seen.start, steady::time_point::max());
  std::string errors;
  for (const auto& [status, count] : seen.errors)
    errors += (errors.empty() ? "\"" : ",\"") + std::to_string(status) + "\":" + std::to_string(count);
  std::printf(
      R"({"acknowledged":%zu,"per_second":%.1f,"p50_ms":%.3f,"p99_ms":%.3f,"max_ms":%.3f,"errors":{%s}})"
      "\n",
      seen.acknowledged.size(), seen.between(seen.start, seen.end).per_second, in_ms(all.p50), in_ms(all.p99),
      in_ms(all.max), errors.c_str());
}

void print_paced(const load_results& seen, std::size_t rate, std::chrono::seconds skip) {
  constexpr std::chrono::seconds timeout{5};
  // The last requests may not have been sent.
  const auto from = seen.start + skip;
  const auto to = seen.end - std::chrono::milliseconds{200};
  const auto seconds = std::max(std::chrono::duration<double>{to - from}.count(), 0.001);
  std::vector<nanoseconds> took;
  std::size_t completed = 0;
  for (const auto& one : seen.acknowledged) {
    if (one.took >= timeout)
      continue;
    completed += one.at >= from && one.at < to ? 1 : 0;
    if (one.at - one.took >= from && one.at - one.took < to)
      took.push_back(one.took);
  }
  took.resize(std::max(took.size(), static_cast<std::size_t>(seconds * static_cast<double>(rate))), timeout);
  const auto all = speed_of(std::move(took), to - from);
  std::printf(R"({"per_second":%.1f,"p50_ms":%.3f,"p99_ms":%.3f})"
              "\n",
              static_cast<double>(completed) / seconds, in_ms(all.p50), in_ms(all.p99));
}

}  // namespace

int main(int argc, char** argv) {
  command_words given{"http_load", argc, argv};
  load_plan plan;
  const auto good = read_nodes(given.words("--addresses", {}), plan);
  plan.clients = given.number("--connections", plan.clients);
  plan.bytes = given.number("--bytes", plan.bytes);
  plan.what = given.word("--service", "quorate") == "etcd" ? service::etcd : service::quorate;
  const std::chrono::seconds length{given.number("--seconds", 10)};
  const auto keys = given.number("--keys", 0);
  const auto keyspace = given.word("--keyspace", "");
  const auto fills = given.flag("--fill");
  const auto shards = given.flag("--by-shard") ? static_cast<std::uint32_t>(plan.nodes.size()) : 1U;
  const auto post = given.word("--post", "");
  const auto request = http_request("POST", post, given.word("--body", ""));
  plan.rate = given.number("--rate", 0);
  const std::chrono::seconds skip{given.number("--skip-seconds", 0)};
  const auto until_eof = given.flag("--until-eof");
  const auto as_json = given.flag("--json");
  if (!given.understood())
    return 2;
  // With fewer keys, a shard might have none.
  const auto lacks_keys = shards > 1 && keys < std::size_t{100} * shards;
  if (!good || lacks_keys || (keys == 0 && !keyspace.empty()) || (keys > 0 && plan.what == service::etcd)) {
    std::fprintf(stderr,
                 "usage: http_load --addresses=IP:PORT,... [--connections=64] [--seconds=10] "
                 "[--bytes=100] [--service=quorate|etcd | --keys=N [--keyspace=NAME] [--fill] [--by-shard]] "
                 "[--until-eof] [--json]\n");
    return 2;
  }
  if (!post.empty())
    plan.question = [&](std::size_t, std::uint64_t) { return std::string{request}; };
  else if (keys > 0)
    plan.question =
        random_puts(keyspace.empty() ? "" : "/keyspaces/" + keyspace, keys, plan.bytes, shards, fills);
  const auto seen = until_eof ? run_until_eof(plan) : run_load(plan, length);
  if (as_json) {
    if (plan.rate > 0)
      print_paced(seen, plan.rate, skip);
    else
      print_as_json(seen);
    return seen.acknowledged.empty() ? 1 : 0;
  }
  const auto all = seen.between(seen.start, seen.end);
  nanoseconds gap{};
  for (std::uint32_t node = 0; node < plan.nodes.size(); ++node)
    gap = std::max(gap, seen.longest_gap({node}, seen.start, seen.end));
  std::printf("connections %zu, value bytes %zu: %s, longest gap of a node %.2f ms, acknowledged %zu\n",
              plan.clients, plan.bytes, text(all).c_str(), in_ms(gap), seen.acknowledged.size());
  for (const auto& [status, count] : seen.errors)
    std::printf("  %s: %llu\n", status == 0 ? "no response" : ("status " + std::to_string(status)).c_str(),
                static_cast<unsigned long long>(count));
  return seen.acknowledged.empty() ? 1 : 0;
}
