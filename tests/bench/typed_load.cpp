// SPDX-License-Identifier: BSD-3-Clause
// Compares the throughput of a typed handle with that of the byte API. Both send the same command to the same three
// durable nodes, with 256 requests outstanding, in alternating rounds. The nodes are copies of this program.
//
// With --confirmation, it compares two clusters instead, of which one does not confirm results, and prints JSON.
//
// Usage: typed_load [--smoke] [--confirmation] [--protocol NAME]
#include "quorate/quorate.hpp"
#include "runtime/client/client.hpp"
#include "runtime/process.hpp"
#include "runtime/process_start.hpp"
#include "tests/harness/process/process_cluster.hpp"

#include <algorithm>
#include <atomic>
#include <cmath>
#include <deque>
#include <format>
#include <future>
#include <iostream>

struct Increment {
  std::string page;
  QUORATE_FIELDS(Increment, page)
};
QUORATE_MESSAGES(Increment)

namespace {

using namespace std::chrono_literals;
using steady = std::chrono::steady_clock;

constexpr int outstanding = 256;

struct page_counter {
  std::int64_t on(const Increment& message, quorate::state& state) const {
    auto counts = state.map<std::string, std::int64_t>("counts");
    const auto total = counts.get_or(message.page, 0) + 1;
    counts.put(message.page, total);
    return total;
  }
};

/// A closed loop: each response causes a new request until the time is up.
class load {
public:
  explicit load(steady::duration length, int open = outstanding) : end_(begin_ + length), open_(open) {}

  [[nodiscard]] Increment next() { return {"page " + std::to_string(sent_++ % 1000)}; }
  /// Counts a response. \returns whether to send another request
  [[nodiscard]] bool complete(bool ok) {
    ++(ok ? succeeded_ : failed_);
    if (steady::now() < end_)
      return true;
    if (--open_ == 0)
      done_.set_value();
    return false;
  }
  /// Waits for the end, and returns commands per second.
  [[nodiscard]] double rate() {
    done_.get_future().wait();
    if (failed_ > 0)
      throw std::runtime_error{std::to_string(failed_) + " requests failed"};
    return static_cast<double>(succeeded_) / std::chrono::duration<double>{steady::now() - begin_}.count();
  }

private:
  steady::time_point begin_ = steady::now();
  steady::time_point end_;
  std::atomic<std::uint64_t> sent_ = 0;
  std::atomic<std::uint64_t> succeeded_ = 0;
  std::atomic<std::uint64_t> failed_ = 0;
  std::atomic<int> open_;
  std::promise<void> done_;
};

void send_bytes(quorate::client& client, load& work) {
  auto request = quorate::encode_request<page_counter>("visits", work.next());
  client.submit(std::move(request.key), std::move(request.body), [&](const quorate::client::answer& answer) {
    if (work.complete(answer.code == quorate::errc::ok &&
                      quorate::decode_value<std::int64_t>(answer.body.view())))
      send_bytes(client, work);
  });
}

void send_typed(caf::event_based_actor* self, const quorate::actor_handle<page_counter>& visits, load& work) {
  const auto complete = [self, &visits, &work](bool ok) {
    if (work.complete(ok))
      send_typed(self, visits, work);
  };
  self->request(visits, caf::infinite, work.next())
      .then([complete](std::int64_t) { complete(true); }, [complete](const caf::error&) { complete(false); });
}

void compare(bool smoke, const std::string& protocol) {
  quorate::testing::process_cluster nodes{
      {.protocol = protocol, .program = std::filesystem::read_symlink("/proc/self/exe")}};
  if (!nodes.start())
    throw std::runtime_error{nodes.report()};
  // Both clients start at the same node.
  const auto peer = "127.0.0.1:" + std::to_string(nodes.peer_port(1));
  quorate::client client{quorate::client_options::to("processes", peer)};
  caf::actor_system_config config;
  config.set("caf.scheduler.policy", "sharing");
  config.set("caf.scheduler.max-threads", 1);
  caf::actor_system system{config};
  quorate::remote_cluster remote{system, {.nodes = peer, .cluster = "processes"}};
  const auto visits = remote.actor<page_counter>("visits");

  // Many short rounds, because a shared machine's speed changes within seconds.
  const auto length = smoke ? 300ms : 1000ms;
  // A load must outlive the last call of `complete`, which may still be returning when `rate` does.
  std::deque<load> loads;
  std::vector<double> ratios;
  for (int round = 0; round < (smoke ? 1 : 21); ++round) {
    auto& bytes = loads.emplace_back(length);
    for (int i = 0; i < outstanding; ++i)
      send_bytes(client, bytes);
    const auto byte_rate = bytes.rate();
    auto& typed = loads.emplace_back(length);
    system.spawn([&](caf::event_based_actor* self) {
      for (int i = 0; i < outstanding; ++i)
        send_typed(self, visits, typed);
    });
    const auto typed_rate = typed.rate();
    ratios.push_back(typed_rate / byte_rate);
    std::cout << "byte API " << std::lround(byte_rate) << "/s, typed handle " << std::lround(typed_rate)
              << "/s\n";
  }
  std::ranges::sort(ratios);
  std::cout << "median ratio: " << std::lround(100 * ratios[ratios.size() / 2]) << " % (goal: 80 %)\n";
}

class measured_cluster {
public:
  measured_cluster(const std::string& protocol, const std::string& settings)
      : nodes_{{.more_spec = settings,
                .protocol = protocol,
                .program = std::filesystem::read_symlink("/proc/self/exe")}} {
    if (!nodes_.start())
      throw std::runtime_error{nodes_.report()};
    client_.emplace(
        quorate::client_options::to("processes", "127.0.0.1:" + std::to_string(nodes_.peer_port(1))));
  }

  double rate(steady::duration length, int open) {
    auto& work = loads_.emplace_back(length, open);
    for (auto i = 0; i < open; ++i)
      send_bytes(*client_, work);
    return work.rate();
  }

private:
  quorate::testing::process_cluster nodes_;
  std::deque<load> loads_;
  std::optional<quorate::client> client_;
};

void compare_confirmation(bool smoke, const std::string& protocol) {
  measured_cluster confirming{protocol, ""};
  measured_cluster plain{protocol, "confirm-results = false"};
  const auto median = [](std::vector<double> values) {
    std::ranges::sort(values);
    return values[values.size() / 2];
  };
  for (const auto open : {1, outstanding}) {
    std::vector<double> with;
    std::vector<double> without;
    std::vector<double> ratios;
    for (auto round = 0; round < (smoke ? 1 : 21); ++round) {
      with.push_back(confirming.rate(400ms, open));
      without.push_back(plain.rate(400ms, open));
      ratios.push_back(with.back() / without.back());
    }
    std::cout << std::format(R"({}"measured_{}":{},"baseline_{}":{},"ratio_{}":{})", open == 1 ? "{" : ",",
                             open, median(with), open, median(without), open, median(ratios));
  }
  std::cout << "}\n";
}

}  // namespace

int main(int argc, char** argv) try {
  const std::vector<std::string> arguments(argv + 1, argv + argc);
  if (std::ranges::any_of(arguments, [](const auto& word) { return word.starts_with("--config-file"); })) {
    quorate::begin_process();
    return quorate::run_process(argc, argv,
                                {.actors = {quorate::replicate<page_counter, Increment>("visits")}});
  }
  auto smoke = false;
  auto* measure = &compare;
  std::string protocol = "mencius";
  for (std::size_t i = 0; i < arguments.size(); ++i)
    if (arguments[i] == "--smoke")
      smoke = true;
    else if (arguments[i] == "--confirmation")
      measure = &compare_confirmation;
    else if (arguments[i] == "--protocol" && i + 1 < arguments.size())
      protocol = arguments[++i];
    else
      throw std::invalid_argument{"usage: typed_load [--smoke] [--confirmation] [--protocol NAME]"};
  measure(smoke, protocol);
  return 0;
} catch (const std::exception& e) {
  std::cerr << "typed_load: " << e.what() << "\n";
  return 1;
}
