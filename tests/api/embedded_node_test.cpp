// SPDX-License-Identifier: BSD-3-Clause
#include "actors/outbox.hpp"
#include "quorate/node.hpp"
#include "quorate/remote_cluster.hpp"
#include "runtime/base/tls/certificates.hpp"
#include "tests/api/effects_bank.hpp"
#include "tests/api/journal.hpp"
#include "tests/built_files.hpp"
#include "tests/harness/core/temporary_directory.hpp"
#include "tests/harness/process/http_client.hpp"
#include "tests/harness/process/process_cluster.hpp"
#include "tests/runtime/server/disk_faults.hpp"

#include <doctest/doctest.h>
#include <spdlog/sinks/ringbuffer_sink.h>
#include <spdlog/spdlog.h>

#include <sys/resource.h>
#include <sys/stat.h>

#include <csignal>
#include <fstream>
#include <future>
#include <mutex>

namespace api_test::embedded {

using namespace quorate;
using namespace std::chrono_literals;

/// What a library must not change in its host process.
std::string process_settings() {
  sigset_t blocked;
  ::pthread_sigmask(SIG_SETMASK, nullptr, &blocked);
  std::ostringstream out;
  for (auto signal = 1; signal < 32; ++signal) {
    struct sigaction action = {};
    ::sigaction(signal, nullptr, &action);
    out << reinterpret_cast<std::uintptr_t>(action.sa_handler) << sigismember(&blocked, signal) << ' ';
  }
  rlimit files{};
  ::getrlimit(RLIMIT_NOFILE, &files);
  const auto mask = ::umask(0);
  ::umask(mask);
  out << files.rlim_cur << ' ' << mask << ' ' << spdlog::default_logger_raw() << ' '
      << log_enabled(severity::error);
  return out.str();
}

/// A program with room for four nodes.
class program {
public:
  explicit program(std::size_t members) {
    spec.name = "embedded";
    while (spec.nodes.size() < members)
      add_to_spec();
  }

  void add_to_spec() {
    const auto index = spec.nodes.size();
    auto& node = spec.nodes.emplace_back();
    node.name = "n" + std::to_string(index + 1);
    node.host = "127.0.0.1";
    node.port = ports_[2 * index];
    node.http_port = ports_[2 * index + 1];
  }

  void use_tls() {
    const std::string ca = directory / "ca";
    REQUIRE(!make_authority(ca, spec.name));
    for (const std::string name : {"n1", "n2", "n3", "n4"})
      REQUIRE(!issue_certificate(ca, directory / name, {"spiffe://embedded/node/" + name, {"127.0.0.1"}}));
    spec.tls = {ca + ".pem", directory / "{node}.pem", directory / "{node}.key"};
  }

  [[nodiscard]] node_options options(std::size_t n) {
    const auto name = "n" + std::to_string(n);
    return {
        .name = name,
        .data_dir = directory / ("data-" + name),
        .handles = {.timeout = 60s},
        .on_log = [this, name](log_level, std::string_view line) { note(name + " " + std::string{line}); },
        .on_failure = [this, name](const std::string& why) { note(name + " on_failure: " + why); }};
  }

  void start(std::size_t n) { start(n, options(n)); }
  void start(std::size_t n, const node_options& given) {
    nodes[n] = std::make_unique<embedded_node>(system, spec, given, journal_named("j"));
  }

  /// Returns the handle's response or its error as text.
  template <class Message, class Class = journal>
  std::string call(std::size_t n, Message message) {
    const auto response = nodes[n]->call(nodes[n]->actor<Class>("j"), std::move(message));
    return response ? std::to_string(*response)
                    : to_string(classify(response.error())) + ": " + error_message(response.error());
  }

  [[nodiscard]] std::string events() {
    const std::lock_guard lock{mutex_};
    return events_;
  }
  [[nodiscard]] bool awaits(std::string_view text) {
    return testing::eventually([&] { return events().find(text) != std::string::npos; });
  }

private:
  void note(const std::string& line) {
    const std::lock_guard lock{mutex_};
    events_ += line + "\n";
  }
  caf::actor_system_config& configured() { return config_.set("caf.scheduler.policy", "sharing"); }

  std::vector<std::uint16_t> ports_ = testing::free_ports(8);
  std::mutex mutex_;
  std::string events_;
  caf::actor_system_config config_;

public:
  testing::temporary_directory directory;
  caf::actor_system system{configured()};
  cluster_spec spec;
  std::array<std::unique_ptr<embedded_node>, 5> nodes;
};

TEST_CASE("three embedded nodes with TLS stop, restart, survive a failed disk and admit a fourth") {
  // Any SIGPIPE ends the test program.
  const auto previous_handler = std::signal(SIGPIPE, SIG_DFL);
  const auto settings = process_settings();
  program p{3};
  p.use_tls();
  INFO(p.events());
  p.start(1);
  CHECK(!p.nodes[1]->wait_until_ready(0ms));
  p.start(2);
  p.start(3);
  CHECK(p.call(1, Write{1, 1}) == "0");
  CHECK(p.call(2, Write{1, 2}) == "1");
  CHECK(p.call(3, Last{1}) == "2");
  CHECK(p.call(3, Write{1, -1}) == "rejected: minus one");

  const auto orphan = p.nodes[1]->actor<journal>("j");
  p.nodes[1].reset();
  CHECK(p.nodes[2]->call(orphan, Write{1, 99}).error() == request_error::not_executed);
  CHECK(p.call(2, Write{1, 3}) == "2");
  p.start(1);
  CHECK(p.call(1, Last{1}) == "3");

  REQUIRE(p.nodes[3]->wait_until_ready(60s));
  REQUIRE(testing::break_writes_below(p.directory / "data-n3/journal") > 0);
  CHECK(p.call(1, Write{1, 4}) == "3");
  REQUIRE(p.awaits("n3 on_failure: the journal cannot be written"));
  CHECK(p.nodes[3]->fatal_error().has_value());
  CHECK(!p.nodes[3]->wait_until_ready(1h));
  CHECK(p.call(3, Last{1}).starts_with("not_executed: the node has failed: the journal cannot be written"));
  CHECK(p.call(2, Write{1, 5}) == "4");
  // The failed node still exists while its successor takes the directory and the ports.
  p.start(3);
  CHECK(p.call(3, Last{1}) == "5");

  p.add_to_spec();
  auto joiner = p.options(4);
  joiner.join = "127.0.0.1:" + std::to_string(p.spec.nodes[0].http_port);
  p.start(4, joiner);
  REQUIRE(p.nodes[4]->wait_until_ready(60s));
  CHECK(p.call(4, Write{1, 6}) == "5");
  CHECK(process_settings() == settings);

  p.nodes = {};
  p.start(4, joiner);
  auto stranger = p.options(3);
  stranger.user = "mallory";
  p.start(3, stranger);
  p.start(2);
  p.start(1);
  CHECK(p.call(4, Last{1}) == "6");
  CHECK(p.call(3, Last{1}).find("user/mallory is unknown") != std::string::npos);
  p.nodes = {};
  CHECK(p.events().find("n1 on_failure") == std::string::npos);
  CHECK(p.events().find("n2 on_failure") == std::string::npos);
  CHECK(process_settings() == settings);
  std::signal(SIGPIPE, previous_handler);
}

TEST_CASE("an embedded node starts from a config file, serves HTTP and logs to the program's logger") {
  program p{1};
  const auto& self = p.spec.nodes[0];
  std::ofstream{p.directory / "one.conf"}
      << "cluster {\n name = \"one\"\n protocol = \"raft\"\n nodes = [{ name = \"n1\", "
      << "host = \"localhost\", port = " << self.port << ", http = \"127.0.0.1:" << self.http_port
      << "\" }]\n}\n";
  const auto lines = std::make_shared<spdlog::sinks::ringbuffer_sink_mt>(100);
  std::promise<std::string> failure;
  auto options = p.options(1);
  options.logger = std::make_shared<spdlog::logger>("app", lines);
  options.on_failure = [&](const std::string& why) {
    p.nodes[1].reset();
    failure.set_value(why);
  };
  p.nodes[1] = std::make_unique<embedded_node>(p.system, p.directory / "one.conf", options);
  auto& node = *p.nodes[1];
  REQUIRE(node.wait_until_ready(60s));
  CHECK(lines->last_formatted().at(0).find("[app] [") != std::string::npos);

  const caf::scoped_actor subscriber{p.system};
  REQUIRE(static_cast<bool>(node.call(node.kv(), kv_subscribe{"k", false, 0, subscriber})));
  testing::http_client http{self.http_port};
  CHECK(http.request("PUT", "/kv/k", "over HTTP").value_or(testing::http_reply{}).status / 100 == 2);
  std::string seen;
  subscriber->receive([&](const kv_changes& m) { seen = m.changes.at(0).item.value; },
                      caf::after(60s) >> [] {});
  CHECK(seen == "over HTTP");
  node.announce_stop();
  CHECK(http.get("/readyz").value_or(testing::http_reply{}).status == 503);

  // `on_failure` destroys the node.
  const auto store = node.kv();
  REQUIRE(testing::break_writes_below(options.data_dir / "journal") > 0);
  auto outcome = request_error::rejected;
  const caf::scoped_actor writer{p.system};
  writer->request(store, caf::infinite, kv_put{"k", "lost"})
      .receive([](const kv_written&) {}, [&](const caf::error& error) { outcome = classify(error); });
  CHECK(outcome != request_error::rejected);
  CHECK(failure.get_future().get().starts_with("the journal cannot be written"));
  subscriber->receive([&](const subscription_ended& m) { seen = error_cause(m.reason); },
                      caf::after(60s) >> [] {});
  CHECK(seen == "shutting_down");
}

/// Stores long values, and swallows the exception of a failed read.
struct careless {
  std::int64_t on(const Write& write, quorate::state& state) const {
    auto values = state.map<std::int64_t, std::string>("values");
    if (write.number > 0)
      values.put(write.writer, std::string(static_cast<std::size_t>(write.number), 'x'));
    auto size = std::int64_t{-1};
    try {
      size = std::ssize(values.get_or(write.writer));
    } catch (...) {
      size = -2;
    }
    state.value<std::int64_t>("seen").put(size);
    return size;
  }
  std::int64_t on(const Last&, const quorate::state& state) const {
    return state.value<std::int64_t>("seen").get_or(0);
  }
};

TEST_CASE(
    "an embedded node reports a failed read, restarts after a garbled one, and keeps no result of either") {
  program p{1};
  INFO(p.events());
  const auto start = [&] {
    p.nodes[1].reset();
    p.nodes[1] = std::make_unique<embedded_node>(p.system, p.spec, p.options(1),
                                                 replicate<careless, Write, Last>("j"));
  };
  start();
  for (std::int64_t key = 1; key <= 9; ++key)
    REQUIRE(p.call<Write, careless>(1, {key, 50'000 + key}) == std::to_string(50'000 + key));
  start();
  REQUIRE(p.call<Write, careless>(1, {1, 0}) == "50001");

  REQUIRE(testing::break_reads_below(p.directory / "data-n1/state") > 0);
  CHECK(p.call<Write, careless>(1, {5, 0}).starts_with("unknown_outcome"));
  REQUIRE(p.awaits("n1 on_failure: the state in "));
  start();
  CHECK(p.call<Last, careless>(1, {}) == "50005");

  REQUIRE(testing::garble_reads_below(p.directory / "data-n1/state") > 0);
  CHECK(p.call<Write, careless>(1, {8, 0}).starts_with("unknown_outcome"));
  REQUIRE(p.awaits("all files of the state are intact"));
  REQUIRE(p.nodes[1]->wait_until_ready(60s));
  CHECK(p.call<Last, careless>(1, {}) == "50008");
  CHECK(!p.nodes[1]->fatal_error());
}

/// Runs a function on a thread that stays alive afterwards, and does nothing else.
class idle_thread {
public:
  explicit idle_thread(const std::function<void()>& work) {
    std::packaged_task<void()> task{work};
    auto done = task.get_future();
    thread_ = std::jthread{[task = std::move(task), end = end_.get_future()]() mutable {
      task();
      end.wait();
    }};
    done.wait();
  }
  ~idle_thread() { end_.set_value(); }

private:
  std::promise<void> end_;
  std::jthread thread_;
};

TEST_CASE("nodes and clients stop whichever threads construct and destroy them") {
  program p{1};
  const auto& self = p.spec.nodes[0];
  std::unique_ptr<remote_cluster> client;
  const idle_thread first{[&] { p.start(1); }};
  const idle_thread second{[&] {
    client = std::make_unique<remote_cluster>(
        p.system, remote_options{.nodes = "127.0.0.1:" + std::to_string(self.port), .cluster = p.spec.name});
  }};
  REQUIRE((client && p.nodes[1]));
  client.reset();
  p.nodes[1].reset();

  const idle_thread third{[&] { p.start(1); }};
  REQUIRE(p.nodes[1]->wait_until_ready(60s));
  REQUIRE(testing::break_writes_below(p.directory / "data-n1/journal") > 0);
  CHECK(p.call(1, Write{1, 1}) != "0");
  CHECK(p.awaits("n1 on_failure: the journal cannot be written"));
}

TEST_CASE("a program recovers its embedded node from a lost majority and from a backup") {
  program p{2};
  INFO(p.events());
  p.start(1);
  p.start(2);
  REQUIRE(p.call(1, Write{1, 5}) == "0");
  const auto backup = testing::http_client{p.spec.nodes[0].http_port}.get("/snapshot");
  const auto reply = backup.value_or(testing::http_reply{});
  REQUIRE_MESSAGE(reply.status == 200, reply.body);
  std::ofstream{p.directory / "backup"} << reply.body;
  REQUIRE(p.call(1, Write{1, 6}) == "5");
  const auto directory = p.options(1).data_dir;
  CHECK_THROWS_AS(embedded_node::force_new_epoch(directory, "embedded"), std::runtime_error);
  p.nodes = {};

  const auto before = embedded_node::inspect_data(directory);
  CHECK(before.members == std::vector<std::string>{"n1", "n2"});
  CHECK((before.cluster == "embedded" && before.node == "n1" && before.index > 2 && before.obstacle.empty()));
  CHECK_THROWS_AS(embedded_node::force_new_epoch(directory, "another"), std::invalid_argument);
  CHECK_THROWS_AS(embedded_node::accept_replay(p.directory / "absent"), std::invalid_argument);
  embedded_node::force_new_epoch(directory, "embedded");
  p.start(1);
  CHECK(p.call(1, Write{1, 7}) == "6");
  p.nodes = {};
  CHECK(embedded_node::inspect_data(directory).members == std::vector<std::string>{"n1"});

  auto restoring = p.options(1);
  restoring.data_dir = p.directory / "restored";
  restoring.restore = p.directory / "backup";
  p.start(1, restoring);
  CHECK(p.call(1, Write{1, 8}) == "5");
}

struct keyed_journal : journal {
  static constexpr bool in_every_keyspace = true;
  using split = split_rules<split_by_key<"last", std::int64_t>>;
  static std::int64_t key(const Write& write) { return write.writer; }
};

TEST_CASE("a remote program sends only the messages that its grant names, and needs read to follow") {
  using effects::Credit;
  program p{1};
  p.use_tls();
  p.spec.keyspaces.push_back({"accounts", 2, 1, "services"});
  for (const std::string user : {"admin", "alice"})
    REQUIRE(
        !issue_certificate(p.directory / "ca", p.directory / user, {"spiffe://embedded/user/" + user, {}}));
  embedded_node node{p.system, p.spec, p.options(1), effects::bank_actor(),
                     replicate<effects::ledger, effects::Record>("ledger")};
  REQUIRE(node.call(node.actor<effects::bank>("bank"), effects::Look{"a"}));
  const auto administer = [&](std::vector<std::string> words) {
    const std::string admin = p.directory / "admin";
    const auto endpoints = "--endpoints=https://127.0.0.1:" + std::to_string(p.spec.nodes[0].http_port);
    words.insert(words.begin(), {testing::cli_program(), endpoints, "--identity=" + admin});
    const auto done = testing::run_program(words, p.directory.path(), 120s);
    REQUIRE_MESSAGE((done.end == testing::process_end{0, 0}), done.errors);
  };
  administer({"role", "add", "own", "--verbs=read,write", "--keyspace=accounts", "--key=bank/a",
              "--messages=Transfer,Look"});
  administer({"user", "add", "alice", "--role=own"});

  remote_options options{
      .cluster = "embedded", .identity = p.directory / "alice", .handles = {.timeout = 60s}};
  options.nodes = "127.0.0.1:" + std::to_string(p.spec.nodes[0].port);
  remote_cluster alice{p.system, options};
  const auto cause_of = [](const auto& result) { return result ? "" : error_cause(result.error()); };
  const auto accounts = alice.actor<effects::bank>("bank");
  CHECK(cause_of(alice.call(accounts, effects::Transfer{"a", "a", 1})) == "");
  CHECK(cause_of(alice.call(accounts, effects::Look{"a"})) == "");
  CHECK(cause_of(alice.call(accounts, effects::Act{"a", "clear"})) == "forbidden");
  CHECK(cause_of(alice.call(accounts, effects::Transfer{"b", "a", 1})) == "forbidden");
  const auto ledger = alice.actor<effects::ledger>("ledger");
  CHECK(cause_of(alice.call(ledger, effects::Record{1})) == "forbidden");
  administer({"role", "grant", "own", "--verbs=write", "--prefix=ledger/", "--messages=Record"});
  CHECK(cause_of(alice.call(ledger, effects::Record{1})) == "");

  const caf::scoped_actor follower{p.system};
  const auto follow = [&](const std::string& key) {
    return alice.follow<effects::bank, Credit>("bank", key, caf::actor_cast<caf::actor>(follower),
                                               {.from = 0});
  };
  CHECK(cause_of(follow("a")) == "forbidden");
  administer({"role", "grant", "own", "--verbs=read", "--keyspace=accounts", "--key=bank/a"});
  CHECK(cause_of(follow("b")) == "forbidden");
  const auto following = follow("a");
  REQUIRE(cause_of(following) == "");
  std::string credited;
  follower->receive([&](const Credit& credit, const event_info&) { credited = credit.account; },
                    caf::after(60s) >> [] {});
  CHECK(credited == "a");
}

TEST_CASE("an embedded node restores an encrypted backup, and only with its key") {
  program p{1};
  p.use_tls();
  p.spec.keyspaces.push_back({"sharded", 2, 1, "services"});
  const std::string admin = p.directory / "admin";
  REQUIRE(!issue_certificate(p.directory / "ca", admin, {"spiffe://embedded/user/admin", {}}));
  const auto start = [&](const node_options& options) {
    p.nodes[1] = std::make_unique<embedded_node>(p.system, p.spec, options, journal_named("j"),
                                                 replicate<keyed_journal, Write>("keyed"));
  };
  const auto write_to_keyspace = [&](std::int64_t value) {
    const auto previous =
        p.nodes[1]->call(p.nodes[1]->actor<keyed_journal, Write>("keyed", "sharded"), Write{1, value});
    REQUIRE(previous);
    return *previous;
  };
  const auto backup_command = [&](std::vector<std::string> words) {
    const auto endpoints = "--endpoints=https://127.0.0.1:" + std::to_string(p.spec.nodes[0].http_port);
    words.insert(words.begin(), {testing::cli_program(), endpoints, "--identity=" + admin, "backup"});
    const auto done = testing::run_program(words, p.directory.path(), 120s);
    REQUIRE_MESSAGE((done.end == testing::process_end{0, 0}), done.errors);
  };
  const std::string key = p.directory / "key";
  start(p.options(1));
  REQUIRE(p.call(1, Write{1, 5}) == "0");
  REQUIRE(write_to_keyspace(15) == 0);
  backup_command({"key", key});
  backup_command({"create", p.directory / "backups", "--key-file=" + key});
  REQUIRE(write_to_keyspace(16) == 15);
  REQUIRE(p.call(1, Write{1, 6}) == "5");
  p.nodes = {};

  auto restoring = p.options(1);
  restoring.data_dir = p.directory / "restored";
  restoring.restore = "s3://";
  CHECK_THROWS_WITH(start(restoring), doctest::Contains("s3://BUCKET/PREFIX"));
  restoring.restore = p.directory / "backups";
  CHECK_THROWS_WITH(start(restoring), doctest::Contains("is encrypted"));
  CHECK_THROWS_WITH(start(restoring), doctest::Contains("node_options::backup_key_file"));
  restoring.backup_key_file = key;
  start(restoring);
  backup_command({"restore", p.directory / "backups", "--key-file=" + key});
  CHECK(write_to_keyspace(18) == 15);
  CHECK(p.call(1, Write{1, 8}) == "5");
}

/// Its query takes many times as long as a client waits for a silent node.
struct slow_reader {
  static constexpr bool in_every_keyspace = true;
  std::shared_ptr<std::atomic<std::int64_t>> runs = std::make_shared<std::atomic<std::int64_t>>();

  static std::int64_t key(const Last& last) { return last.writer; }
  [[nodiscard]] std::int64_t on(const Last&, const quorate::state&) const {
    const auto before = (*runs)++;
    std::this_thread::sleep_for(1500ms);
    return *runs - before;
  }
};

TEST_CASE("a handle does not repeat a query that is running") {
  program p{1};
  p.spec.keyspaces.push_back({"sharded", 1, 1, "services"});
  p.nodes[1] =
      std::make_unique<embedded_node>(p.system, p.spec, p.options(1), replicate<slow_reader, Last>("slow"));
  for (const std::string keyspace : {"", "sharded"}) {
    const auto handle = p.nodes[1]->actor<slow_reader, Last>("slow", keyspace);
    // A node that is starved of processor time looks silent, so one attempt may fail.
    CHECK(testing::eventually([&] {
      const auto runs = p.nodes[1]->call(handle, Last{1});
      return runs && *runs == 1;
    }));
  }
}

/// Blocks its command until it is released.
struct blocker {
  std::shared_future<void> released;
  void on(const Write&, quorate::state&) const { released.wait(); }
};

TEST_CASE("an embedded node applies store-memory and shutdown-delay") {
  program p{1};
  p.spec.limits.store_memory = 32u << 20;
  p.spec.observe.shutdown_delay = 3s;
  p.start(1);
  REQUIRE(p.nodes[1]->wait_until_ready(60s));
  CHECK(p.awaits("store-memory is 32 MiB"));
  testing::http_client http{p.spec.nodes[0].http_port};
  const auto status_of = [&](const char* path) {
    return http.get(path).value_or(testing::http_reply{}).status;
  };
  const auto began = std::chrono::steady_clock::now();
  auto stopped = std::async(std::launch::async, [&] { p.nodes[1].reset(); });
  CHECK(testing::eventually([&] { return status_of("/readyz") == 503; }));
  stopped.get();
  CHECK((std::chrono::steady_clock::now() - began >= 3s));
}

TEST_CASE("an embedded node refuses an unencrypted port, as node_runtime does") {
  program p{1};
  // Without the check, the missing files would end the start before it binds the port.
  p.spec.tls = {.ca = p.directory / "ca",
                .certificate = p.directory / "pem",
                .key = p.directory / "key",
                .clients = false};
  p.spec.nodes[0].http_host = "0.0.0.0";
  CHECK_THROWS_WITH_AS(p.start(1), doctest::Contains("without cluster.tls for clients"),
                       std::invalid_argument);
}

TEST_CASE("a node is not ready while a command does not return") {
  program p{1};
  std::promise<void> release;
  embedded_node node{p.system, p.spec, p.options(1),
                     replicate<blocker, Write>("b", {release.get_future().share()})};
  const auto is_stalled = [&] {
    const auto response = testing::http_client{p.spec.nodes[0].http_port}.get("/readyz?verbose");
    return response && response->status == 503 && response->body.find("stalled") != std::string::npos;
  };
  CHECK(node.wait_until_ready(60s));
  const caf::scoped_actor self{p.system};
  self->send(node.actor<blocker, Write>("b"), Write{});
  CHECK(testing::eventually(is_stalled));
  release.set_value();
  CHECK(testing::eventually([&] { return !is_stalled(); }));
}

TEST_CASE("an invalid spec or option is an exception that names it, and creates nothing") {
  using change = std::function<void(cluster_spec&, node_options&)>;
  const std::pair<const char*, change> cases[] = {
      {"cluster.name", [](auto& s, auto&) { s.name = "No Name"; }},
      {"cluster.protocol: \"gossip\" is not known", [](auto& s, auto&) { s.protocol = "gossip"; }},
      {"cluster.mencius", [](auto& s, auto&) { s.protocol_options["speed"] = "high"; }},
      {"cluster.balancer", [](auto& s, auto&) { s.balancer = ""; }},
      {"cluster.machine", [](auto& s, auto&) { s.machine = "key_value"; }},
      {"at least one node", [](auto& s, auto&) { s.nodes.clear(); }},
      {"cluster.nodes[1].name", [](auto& s, auto&) { s.nodes[1].name = "n1"; }},
      {"cluster.nodes[1].port", [](auto& s, auto&) { s.nodes[1].port = s.nodes[0].port; }},
      {"cluster.nodes[0].http", [](auto& s, auto&) { s.nodes[0].http_port = 0; }},
      {"cluster.nodes[0].host", [](auto& s, auto&) { s.nodes[0].host = ""; }},
      {"cluster.timeouts.heartbeat", [](auto& s, auto&) { s.timeouts.heartbeat = 0s; }},
      {"cluster.limits.log-bytes", [](auto& s, auto&) { s.limits.log_bytes = UINT64_MAX; }},
      {"cluster.limits.store-memory", [](auto& s, auto&) { s.limits.store_memory = 1; }},
      {"cluster.tls.certificate", [](auto& s, auto&) { s.tls.ca = "ca.pem"; }},
      {"missing.pem",
       [](auto& s, auto&) {
         s.tls = {"missing.pem", "missing.pem", "missing.pem"};
       }},
      {"the spec's nodes are n1", [](auto&, auto& o) { o.name = "n7"; }},
      {"data_dir", [](auto&, auto& o) { o.data_dir.clear(); }},
      {"host:port", [](auto&, auto& o) { o.join = "n2"; }},
      {"handle_options", [](auto&, auto& o) { o.handles.requests_max = 0; }},
  };
  program p{2};
  for (const auto& one : cases) {
    auto spec = p.spec;
    auto options = p.options(1);
    one.second(spec, options);
    CHECK_THROWS_WITH_AS(embedded_node(p.system, spec, options), doctest::Contains(one.first),
                         std::invalid_argument);
  }
  CHECK_THROWS_WITH_AS(embedded_node(p.system, p.directory / "absent.conf", p.options(1)),
                       doctest::Contains("no such file"), std::invalid_argument);
  CHECK_THROWS_AS(embedded_node(p.system, p.spec, p.options(1), journal_named("j"), journal_named("j")),
                  std::invalid_argument);
  CHECK(!std::filesystem::exists(p.directory / "data-n1"));
}

TEST_CASE("a directory or port in use and a join that times out are exceptions that leave nothing behind") {
  program p{2};
  auto options = p.options(1);
  options.join = "127.0.0.1:" + std::to_string(p.spec.nodes[1].http_port);
  options.join_timeout = 1ms;
  CHECK_THROWS_WITH_AS(p.start(1, options), doctest::Contains("join_timeout"), std::runtime_error);
  p.start(1);
  CHECK_THROWS_AS(p.start(1), std::runtime_error);
  options = p.options(1);
  options.data_dir = p.directory / "other";
  CHECK_THROWS_WITH_AS(p.start(1, options), doctest::Contains(std::to_string(p.spec.nodes[0].port).c_str()),
                       std::runtime_error);
  p.start(2);
  CHECK(p.call(1, Write{1, 1}) == "0");
}

}  // namespace api_test::embedded
