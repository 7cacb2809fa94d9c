// SPDX-License-Identifier: BSD-3-Clause
// A durable node without a process of its own.
#include "actors/service.hpp"
#include "runtime/machines/kv/requests.hpp"
#include "runtime/machines/services.hpp"
#include "runtime/node/setup/registered_names.hpp"
#include "runtime/observe/metrics_page.hpp"
#include "runtime/server/node_modules.hpp"
#include "runtime/server/node_monitor.hpp"
#include "runtime/server/running_node.hpp"
#include "runtime/server/start_mode.hpp"
#include "tests/harness/core/temporary_directory.hpp"
#include "tests/harness/process/http_client.hpp"
#include "tests/harness/process/process_cluster.hpp"
#include "tests/runtime/server/disk_faults.hpp"

#include <doctest/doctest.h>

#include <fstream>
#include <future>
#include <map>
#include <mutex>

using namespace quorate;
using namespace std::chrono_literals;

namespace running_node_test {

constexpr edge_id test_edge{7};

/// Plays the process: it supplies the hooks and records their calls.
class owner {
public:
  explicit owner(std::size_t count = 1) : ports_(testing::free_ports(2 * count)) {
    running_node::register_messages();
    std::string nodes;
    for (std::size_t i = 0; i < count; ++i)
      nodes += "{ name = \"n" + std::to_string(i + 1) +
               "\", host = \"127.0.0.1\", port = " + std::to_string(ports_[2 * i]) +
               ", http = \"127.0.0.1:" + std::to_string(ports_[2 * i + 1]) + "\" },";
    setup.spec = std::get<cluster_spec>(
        parse_spec("cluster { name = \"unit\"\nnodes = [" + nodes + "] }", registered_names()));
    setup.node = "n1";
    setup.data_dir = directory / "n1";
    setup.files_max = 65'536;
    setup.replies.add(test_edge, [this](const std::vector<client_reply>& replies) {
      const std::lock_guard lock{mutex_};
      for (const auto& reply : replies)
        waiting_.extract(reply.id).mapped().set_value(reply);
    });
    hooks.log = callback_logger(log_level::info, [this](severity, const std::string& line) { note(line); });
    hooks.fatal = [this](const std::string& why) { note("fatal: " + why); };
    hooks.damaged = [this](const std::string& why) { note("damaged: " + why); };
    hooks.restart = [this] { note("restart"); };
  }

  status start() {
    node.reset();
    return node.emplace(setup, hooks).start();
  }
  void start_and_wait() {
    REQUIRE(!start());
    REQUIRE(testing::eventually([&] { return node->data().health().ok; }));
  }

  std::future<client_reply> send(request_kind kind, const std::string& body) {
    const auto id = request_token(test_edge, ++requests_);
    std::unique_lock lock{mutex_};
    auto reply = waiting_[id].get_future();
    lock.unlock();
    node->data().submit({{id, kind, "", to_service(key_value_service, body), 30s, true}});
    return reply;
  }
  errc put(const std::string& key, const std::string& value) {
    return send(request_kind::write, kvs::put(key, value)).get().code;
  }
  std::string get(const std::string& key) {
    const auto found = kvs::value_in(send(request_kind::read, kvs::get(key)).get().body.view());
    return found ? found->value.value_or("(absent)") : "(failed)";
  }
  reconfiguration_reply reconfigure(const cluster_wish& change, duration timeout = 30s) {
    const auto reply = std::make_shared<std::promise<reconfiguration_reply>>();
    node->admin().reconfigure({change, timeout},
                              [reply](reconfiguration_reply result) { reply->set_value(std::move(result)); });
    return reply->get_future().get();
  }

  [[nodiscard]] bool saw(std::string_view text) {
    const std::lock_guard lock{mutex_};
    return events_.find(text) != std::string::npos;
  }
  [[nodiscard]] std::uint16_t http_port() const { return ports_[1]; }

private:
  void note(const std::string& line) {
    const std::lock_guard lock{mutex_};
    events_ += line + "\n";
  }

  std::vector<std::uint16_t> ports_;
  std::mutex mutex_;
  std::string events_;
  std::map<token, std::promise<client_reply>> waiting_;
  std::uint64_t requests_ = 0;

public:
  testing::temporary_directory directory;
  running_node_setup setup;
  node_hooks hooks;
  std::optional<running_node> node;
};

TEST_CASE("a running node keeps its data across objects, and restores its own backup") {
  owner one;
  one.start_and_wait();
  CHECK(one.put("k", "v") == errc::ok);
  CHECK(one.saw("node boot 1 on "));

  running_node second{one.setup, one.hooks};
  CHECK(second.start().value_or(failure{}).code == errc::in_use);

  testing::http_client http{one.http_port()};
  // A node takes writes before it has passed the read barrier that readiness needs.
  REQUIRE(testing::eventually([&] { return one.node->monitor().has_been_ready(); }));
  CHECK(http.get("/readyz").value_or(testing::http_reply{}).status == 200);
  one.node->announce_stop();
  CHECK(http.get("/readyz").value_or(testing::http_reply{}).status == 503);
  http.disconnect();

  one.start_and_wait();
  CHECK(one.get("k") == "v");

  one.setup.restore = one.directory / "backup";
  {
    wire::SnapshotHead head;
    const auto next = one.node->admin().backup(head);
    REQUIRE(next);
    CHECK(head.node() == "n1");
    std::ofstream file{one.setup.restore, std::ios::binary};
    for (auto more = true; more;) {
      std::string piece;
      more = next(piece);
      file << piece;
    }
  }
  CHECK(one.start().value_or(failure{}).message.find("already belongs to a cluster") != std::string::npos);
  one.setup.data_dir = one.directory / "restored";
  one.start_and_wait();
  CHECK(one.get("k") == "v");
  CHECK(!one.saw("fatal: "));
  CHECK(!one.saw("restart\n"));
}

/// A client port that records its calls, and sends one write when it starts.
class recording_port final : public client_port {
public:
  static inline std::string calls;
  static inline std::atomic<bool> was_answered;

  [[nodiscard]] edge_id edge() const override { return edge_id{9}; }
  [[nodiscard]] status check(const booted_node&) const override { return record("check"); }
  [[nodiscard]] status bind(booted_node&, const node_spec&) override { return record("bind"); }
  [[nodiscard]] std::shared_ptr<void> refuse_clients(const booted_node&, std::uint64_t) const override {
    return {};
  }
  [[nodiscard]] port_figures connect(const services& node) override {
    data_ = &node.data;
    record(node.connections_max > 0 ? "connect" : "connect without descriptors");
    return {[](metric_facts&) {}, [](http_traffic&, figures_sampler::counters&) {},
            [](const metric_facts&) { return "own_series 1\n"; }};
  }
  [[nodiscard]] status start(booted_node&, std::function<void(const std::function<void()>&)>) override {
    data_->submit({{request_token(edge(), 1), request_kind::write, "",
                    to_service(key_value_service, kvs::put("k", "v")), 30s, true}});
    return record("start");
  }
  void answer(std::vector<client_reply> replies) override {
    was_answered = replies.size() == 1 && replies[0].id == request_token(edge(), 1);
  }
  void feed(std::vector<feed_part>) override {}
  void stop() override { record("stop"); }

private:
  static status record(const std::string& call) {
    calls += call + ";";
    return std::nullopt;
  }

  data_backend* data_ = nullptr;
};

TEST_CASE("a running node serves the ports of its modules, and no others") {
  owner one;
  const auto etcd_port = testing::free_ports(1).front();
  one.setup.spec.nodes[0].etcd_host = "127.0.0.1";
  one.setup.spec.nodes[0].etcd_port = etcd_port;
  const module_factory own_port = [](const running_node_setup&) {
    node_modules modules{native_start()};
    modules.ports.push_back(std::make_unique<recording_port>());
    return modules;
  };
  REQUIRE(!one.node.emplace(one.setup, one.hooks, own_port).start());
  CHECK(testing::eventually([] { return recording_port::was_answered.load(); }));
  CHECK(one.node->monitor().sampled_metrics().ends_with("own_series 1\n"));
  CHECK(!testing::http_client{etcd_port}.get("/version"));
  wire::SnapshotHead head;
  CHECK(!one.node->admin().etcd_backup(head));
  one.node.reset();
  CHECK(recording_port::calls == "check;bind;connect;start;stop;");

  one.start_and_wait();
  CHECK(testing::http_client{etcd_port}.get("/version").value_or(testing::http_reply{}).status == 200);
  CHECK(one.node->admin().etcd_backup(head));
}

TEST_CASE("a running node answers reconfigurations with typed replies") {
  owner one;
  one.start_and_wait();
  const auto switched = one.reconfigure({.what = cluster_wish::kind::protocol, .protocol = "raft"});
  CHECK(switched.code == errc::ok);
  CHECK(switched.complete());
  CHECK(switched.epoch.protocol() == "raft");

  const auto refused = one.reconfigure({.what = cluster_wish::kind::remove, .node = {{}, "n1", {}}});
  CHECK(refused.code != errc::ok);
  CHECK(!refused.message.empty());

  // The new node never starts, so the change continues after the reply.
  const auto running = one.reconfigure(
      {.node = {{}, "n2", disk_id{42}, "127.0.0.1:" + std::to_string(testing::free_ports(1)[0])}}, 50ms);
  REQUIRE(running.code == errc::ok);
  CHECK(!running.complete());
  const auto looked_up =
      one.reconfigure({.what = cluster_wish::kind::look_up, .node = {{}, running.id, {}}}).looked_up;
  CHECK(looked_up.value_or(change_status{}).request == "add n2");
  CHECK(!one.reconfigure({.what = cluster_wish::kind::look_up, .node = {{}, "unknown", {}}}).looked_up);
}

TEST_CASE("a running node reports a failed journal write to its owner and acknowledges nothing") {
  owner one;
  one.start_and_wait();
  REQUIRE(one.put("k", "before") == errc::ok);
  REQUIRE(testing::break_writes_below(one.directory / "n1/journal") > 0);
  auto lost = one.send(request_kind::write, kvs::put("k", "after"));
  CHECK(testing::eventually([&] { return one.saw("fatal: the journal cannot be written"); }));
  one.node.reset();
  CHECK((lost.wait_for(0s) != std::future_status::ready || lost.get().code != errc::ok));

  one.start_and_wait();
  CHECK(one.get("k") == "before");
}

TEST_CASE("a running node reports a failed flush of the state and keeps every acknowledged write") {
  owner one;
  one.start_and_wait();
  REQUIRE(testing::break_writes_below(one.directory / "n1/state") > 0);
  const std::string value(1u << 20, 'v');
  std::vector<std::string> acknowledged;
  for (auto i = 0; i < 500 && !one.saw("fatal: "); ++i) {
    const auto key = std::to_string(i);
    auto reply = one.send(request_kind::write, kvs::put(key, value));
    const auto replied = [&] { return reply.wait_for(0s) == std::future_status::ready; };
    REQUIRE(testing::eventually([&] { return replied() || one.saw("fatal: "); }));
    if (replied() && reply.get().code == errc::ok)
      acknowledged.push_back(key);
  }
  CHECK(one.saw("fatal: the state in " + (one.directory / "n1/state").string() + ": IO error"));
  // Both the store and the executor report it.
  one.node.reset();
  CHECK(!one.saw("cannot be written"));

  one.start_and_wait();
  REQUIRE(!acknowledged.empty());
  for (const auto& key : acknowledged)
    CHECK_MESSAGE((one.get(key) == value), key);
}

TEST_CASE("a running node asks its owner whether to keep waiting for a join") {
  owner one{2};
  one.setup.join = "127.0.0.1:" + std::to_string(one.setup.spec.nodes[1].http_port);
  auto waits = 0;
  one.hooks.wait = [&](duration) { return ++waits < 3; };
  CHECK(one.start().value_or(failure{}).code == errc::shutting_down);
  CHECK(waits == 3);
  CHECK(one.saw("waiting to join: no response from "));
}

TEST_CASE("a running node refuses a name that its spec lacks before it creates a directory") {
  owner one;
  one.setup.node = "n9";
  CHECK(one.start().value_or(failure{}).code == errc::bad_config);
  CHECK(!std::filesystem::exists(one.setup.data_dir));
}

}  // namespace running_node_test
