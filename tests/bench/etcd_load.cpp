// SPDX-License-Identifier: BSD-3-Clause
// etcd_load: a closed-loop gRPC load on running etcd or Quorate nodes. Prints its result as JSON.
//
//   --addresses=127.0.0.1:2379,...   clients are spread evenly over these
//   --connections=N                  per address (default 1); clients share them
//   --clients=N                      requests in flight (default 64)
//   --mix=put|get|txn|ycsb-a|ycsb-b|ycsb-c|fill|list|page|pages|count; all but put and txn need a fill first
//   --keys=N --bytes=N --seed=N      default: 100,000 keys of 100 random bytes
//   --prefix=TEXT                    of the keys (default /bench/)
//   --watchers=N                     with put or txn: each watches a part of the keys, and must get all its events
//   --seconds=N                      default 6; a fill runs to its end
//   --compact-seconds=N              every N seconds, compact the history that is older than that
//   --ca=FILE --certificate=FILE --key=FILE   use TLS

#include "tests/bench/parts/etcd_workload.hpp"
#include "tests/bench/parts/words.hpp"
#include "tests/harness/process/grpc_client.hpp"

#include <algorithm>
#include <cstdio>
#include <stdexcept>
#include <utility>

namespace {

using namespace quorate;
using namespace quorate::bench;
using namespace std::chrono_literals;

struct load_options {
  std::vector<testing::grpc_target> targets;
  std::size_t connections = 1;
  std::size_t watchers = 0;
  workload_plan workload;
  std::chrono::seconds length{};
  std::chrono::seconds compact_every{};
};

class closed_loop_load {
public:
  explicit closed_loop_load(const load_options& options)
      : options_(options), workload_(make_workload(options.workload)), began_(options.workload.clients),
        last_success_(options.targets.size()) {
    for (std::size_t i = 0; i < options.connections; ++i)
      for (const auto& target : options.targets)
        connections_ = client_.connect(target) + 1;
  }

  void run() {
    start_watchers();
    start_ = steady::now();
    end_ = options_.workload.mix == "fill" ? steady::time_point::max() : start_ + options_.length;
    std::ranges::fill(began_, start_);
    std::ranges::fill(last_success_, start_);
    for (std::size_t client = 0; client < began_.size(); ++client)
      send(client);
    auto next_compaction = start_;
    while (client_.in_flight() > watching_ || !retries_.empty() ||
           (watching_ > 0 && events_ < latencies_.size())) {
      client_.poll(10ms);
      const auto now = steady::now();
      if (now - 30s > end_)
        throw std::runtime_error{"some requests got no response, or events are missing"};
      if (now >= retry_at_)
        for (const auto client : std::exchange(retries_, {}))
          send(client);
      if (options_.compact_every > 0s && now >= next_compaction && now < end_) {
        compact();
        next_compaction += options_.compact_every;
      }
    }
  }

  /// Returns whether any operation succeeded.
  bool print() {
    const auto result = speed_of(std::move(latencies_), std::ranges::max(last_success_) - start_);
    std::string timeline;
    by_second_.resize(static_cast<std::size_t>(options_.length.count()));
    for (const auto count : by_second_)
      timeline.append(timeline.empty() ? "" : ",").append(std::to_string(count));
    std::printf(R"({"operations":%ju,"per_second":%.1f,"p50_ms":%.3f,"p99_ms":%.3f,"max_ms":%.3f,)"
                R"("gap_ms":%.1f,"errors":%zu,"by_second":[%s]})"
                "\n",
                std::uintmax_t{result.count}, result.per_second, in_ms(result.p50), in_ms(result.p99),
                in_ms(result.max), in_ms(longest_gap_), errors_, timeline.c_str());
    return result.count > 0;
  }

private:
  void start_watchers() {
    for (std::size_t part = 0; part < options_.watchers; ++part) {
      const auto request = watch_request(options_.workload, part, options_.watchers);
      const auto stream = client_.open(
          part % connections_, request.path,
          [this, created = false](std::string_view response) mutable {
            events_ += events_in(response);
            watching_ += std::exchange(created, true) ? 0 : 1;
          },
          [](const testing::grpc_result& result) {
            throw std::runtime_error{"a watch has ended: " + std::string{result.error}};
          });
      client_.send(stream, request.body);
    }
    for (const auto deadline = steady::now() + 30s; watching_ < options_.watchers; client_.poll(10ms))
      if (steady::now() > deadline)
        throw std::runtime_error{"some watchers were not created"};
  }

  void send(std::size_t client) {
    if (steady::now() >= end_)
      return;
    const auto request = workload_->next(client);
    if (!request.path.empty())
      client_.call(client % connections_, request.path, request.body,
                   [this, client](const testing::grpc_result& result) { receive(client, result); });
  }

  void receive(std::size_t client, const testing::grpc_result& result) {
    const auto now = steady::now();
    if (!succeeded(result)) {
      retries_.push_back(client);
      retry_at_ = now + 1ms;
      return;
    }
    revision_ = std::max(revision_, revision_of(result.response));
    if (workload_->completes(client, result.response)) {
      latencies_.push_back(now - std::exchange(began_[client], now));
      auto& last = last_success_[client % last_success_.size()];
      longest_gap_ = std::max<nanoseconds>(longest_gap_, now - std::exchange(last, now));
      const auto second = static_cast<std::size_t>((now - start_) / 1s);
      by_second_.resize(std::max(by_second_.size(), second + 1));
      ++by_second_[second];
    }
    send(client);
  }

  bool succeeded(const testing::grpc_result& result) {
    if (result.code == grpc_code::ok)
      return true;
    if (errors_++ == 0)
      std::fprintf(stderr, "etcd_load: first error: %s\n", std::string{result.error}.c_str());
    return false;
  }

  void compact() {
    const auto revision = std::exchange(compact_next_, revision_);
    if (revision <= 1 || revision == revision_)
      return;
    const auto request = compact_request(revision);
    client_.call(0, request.path, request.body,
                 [this](const testing::grpc_result& result) { succeeded(result); });
  }

  const load_options& options_;
  std::unique_ptr<etcd_workload> workload_;
  testing::grpc_client client_;
  std::size_t connections_ = 0;
  steady::time_point start_, end_, retry_at_;
  std::vector<steady::time_point> began_;         ///< by client
  std::vector<steady::time_point> last_success_;  ///< by address
  std::vector<std::size_t> retries_;
  std::vector<nanoseconds> latencies_;
  std::vector<std::size_t> by_second_;
  nanoseconds longest_gap_{};
  std::size_t errors_ = 0;
  std::size_t watching_ = 0;
  std::size_t events_ = 0;
  std::uint64_t revision_ = 0;
  std::uint64_t compact_next_ = 0;
};

load_options read_options(command_words& given) {
  load_options options;
  testing::grpc_target target{.ca = given.word("--ca", ""),
                              .certificate = given.word("--certificate", ""),
                              .key = given.word("--key", "")};
  for (const auto& address : given.words("--addresses", {"127.0.0.1:2379"})) {
    const auto colon = address.rfind(':');
    const auto port = numbers(address.substr(colon + 1));
    if (colon == std::string::npos || port.size() != 1 || port.front() > 65'535)
      throw std::runtime_error{address + " is not host:port"};
    target.host = address.substr(0, colon);
    target.port = static_cast<std::uint16_t>(port.front());
    options.targets.push_back(target);
  }
  options.connections = given.number("--connections", 1);
  options.workload = {.mix = given.word("--mix", "put"),
                      .keys = given.number("--keys", 100'000),
                      .value_bytes = given.number("--bytes", 100),
                      .clients = given.number("--clients", 64),
                      .seed = given.number("--seed", 1),
                      .prefix = given.word("--prefix", "/bench/")};
  options.watchers = given.number("--watchers", 0);
  options.length = std::chrono::seconds{given.number("--seconds", 6)};
  options.compact_every = std::chrono::seconds{given.number("--compact-seconds", 0)};
  return options;
}

}  // namespace

int main(int argc, char** argv) try {
  command_words given{"etcd_load", argc, argv};
  const auto options = read_options(given);
  if (!given.understood())
    return 2;
  closed_loop_load load{options};
  load.run();
  return load.print() ? 0 : 1;
} catch (const std::exception& e) {
  std::fprintf(stderr, "etcd_load: %s\n", e.what());
  return 1;
}
