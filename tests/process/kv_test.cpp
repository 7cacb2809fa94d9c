// SPDX-License-Identifier: BSD-3-Clause
// The key-value store of real nodes: while they are killed one after the other, and from the command line.
#include "runtime/client/kv_lease.hpp"
#include "tests/harness/process/healing.hpp"
#include "tests/harness/process/process_cluster.hpp"
#include "tests/process/paced_load.hpp"
#include "tests/source_dir.hpp"

#include <doctest/doctest.h>
#include <nlohmann/json.hpp>

#include <array>
#include <atomic>
#include <cstdio>
#include <regex>
#include <set>
#include <sstream>
#include <thread>

#include <signal.h>
#include <sys/wait.h>

namespace kv_test {

namespace {

using namespace quorate::testing;
using namespace std::chrono_literals;
using nlohmann::json;

std::string endpoints_of(const process_cluster& cluster) {
  std::string out;
  for (std::size_t n = 1; n <= 3; ++n)
    out += (n > 1 ? "," : "") + std::string{"127.0.0.1:"} + std::to_string(cluster.http_port(n));
  return out;
}

struct ended {
  int code = 0;
  std::string out;  ///< both streams
};

/// The program `quorate` with these words, as a shell reads them.
ended quorate(const std::string& words, const std::string& endpoints) {
  const auto command = std::string{QUORATE_COMMAND} + " --endpoints=" + endpoints + " " + words + " 2>&1";
  auto* pipe = ::popen(command.c_str(), "r");
  REQUIRE(pipe != nullptr);
  ended e;
  std::array<char, 4'096> part{};
  while (const auto n = std::fread(part.data(), 1, part.size(), pipe))
    e.out.append(part.data(), n);
  e.code = WEXITSTATUS(::pclose(pipe));
  return e;
}

}  // namespace

TEST_CASE("counters keep every increment and a watch every revision, while each node is killed in turn") {
  process_cluster cluster;
  INFO(cluster.report());
  REQUIRE(cluster.start());
  std::atomic<bool> stop{false};
  struct counter {
    std::uint64_t good = 0;
    std::uint64_t open = 0;  ///< nobody knows
  };
  std::array<counter, 6> counters;
  std::vector<std::thread> threads;
  for (std::size_t i = 0; i < counters.size(); ++i)
    threads.emplace_back([&, i] {
      for (std::size_t at = i; !stop;) {
        auto client = cluster.client(1 + at % 3, 2'000ms);
        const auto reply = client.post("/kv/c" + std::to_string(i) + "/increment", "");
        if (reply && reply->status == 200) {
          ++counters[i].good;
          std::this_thread::sleep_for(client_pause());
          continue;
        }
        counters[i].open += reply ? (reply->status == 504 ? 1 : 0) : (client.sent() ? 1 : 0);
        ++at;  // at another node
        std::this_thread::sleep_for(5ms);
      }
    });
  // It goes on at another node by itself.
  std::vector<std::uint64_t> revisions;
  std::thread watcher{[&] {
    const auto command = "echo $$; exec " + std::string{QUORATE_COMMAND} +
                         " --endpoints=" + endpoints_of(cluster) + " --json watch --from=2 2>&1";
    auto* pipe = ::popen(command.c_str(), "r");
    std::array<char, 65'536> line{};
    REQUIRE(std::fgets(line.data(), line.size(), pipe) != nullptr);
    const auto program = std::stoi(line.data());
    while (std::fgets(line.data(), line.size(), pipe) != nullptr) {
      const auto event = json::parse(line.data(), nullptr, false);
      revisions.push_back(event.is_object() ? event.value("revision", std::uint64_t{0}) : 0);
      if (event.is_object() && event["events"][0].contains("entry") &&
          event["events"][0]["entry"]["key"] == "end")
        break;
    }
    ::kill(program, SIGTERM);
    ::pclose(pipe);
  }};
  for (std::size_t n = 1; n <= 3; ++n) {
    std::this_thread::sleep_for(700ms);
    cluster.kill9(n);
    std::this_thread::sleep_for(700ms);
    cluster.launch(n);
    REQUIRE(cluster.wait_healthy(n));
  }
  stop = true;
  for (auto& t : threads)
    t.join();
  const auto last = cluster.client(1).request("PUT", "/kv/end", "x");
  REQUIRE(last);
  const auto end = json::parse(last->body)["revision"].get<std::uint64_t>();
  watcher.join();
  std::uint64_t sum = 0;
  for (std::size_t i = 0; i < counters.size(); ++i) {
    const auto value = std::stoull(cluster.client(1 + i % 3).get("/kv/c" + std::to_string(i))->body);
    CHECK(value >= counters[i].good);
    CHECK(value <= counters[i].good + counters[i].open);
    sum += value;
  }
  CHECK(end == sum + 2);
  // Each revision once, in order: the first one is 2.
  REQUIRE(revisions.size() == sum + 1);
  for (std::size_t i = 0; i < revisions.size(); ++i)
    REQUIRE(revisions[i] == i + 2);
  std::printf("the key-value store while each node is killed: %llu increments\n",
              static_cast<unsigned long long>(sum));
  CHECK(cluster.trouble() == "");
}

TEST_CASE("a file goes in and comes out to the bit, and what a request may not be has its clear error") {
  process_cluster cluster;
  INFO(cluster.report());
  REQUIRE(cluster.start());
  std::string bytes;
  for (std::size_t i = 0; i < 1'500'000; ++i)
    bytes.push_back(static_cast<char>(i * i >> 5));
  const auto put = cluster.client(1).request("PUT", "/kv/%00%2F..%ff", bytes);
  REQUIRE(put);
  REQUIRE_MESSAGE(put->status == 200, put->body);
  const auto got = cluster.client(2).get("/kv/%00%2F..%ff");
  REQUIRE(got);
  CHECK(got->body == bytes);
  struct row {
    std::string_view method;
    std::string target;
    std::string body;
    unsigned status;
    std::string_view error;
  };
  const row rows[] = {
      {"PUT", "/kv/" + std::string(4'097, 'k'), "v", 413, "too_large"},
      {"PUT", "/kv/k", std::string(1536 * 1024, 'v'), 413, "too_large"},
      {"PUT", "/kv/", "v", 400, "bad_path"},
      {"PUT", "/kv/k?ttl_ms=0", "v", 400, "bad_parameter"},
      {"PUT", "/kv/k?lease=77", "v", 404, "no_such_lease"},
      {"GET", "/kv/none", "", 404, "no_such_key"},
      {"GET", "/kv/k?revision=-1", "", 400, "bad_parameter"},
      {"GET", "/kv/k?revision=99", "", 416, "future_revision"},
      {"GET", "/kv?after=zz", "", 400, "bad_parameter"},
      {"POST", "/kv/%00%2F..%ff/increment", R"({"by":1})", 400, "invalid_command"},
      {"POST", "/kv/n/increment", R"({"by":1.5})", 400, "wrong_field"},
      {"POST", "/txn", "[]", 400, "wrong_field"},
      {"POST", "/txn", R"({"success":[{"put":{"key":"a"}},{"delete":{"prefix":""}}]})", 400,
       "invalid_command"},
      {"POST", "/txn", R"({"success":[{"boil":{}}]})", 400, "unknown_field"},
      {"POST", "/leases", R"({"ttl_ms":0})", 400, "wrong_field"},
      {"POST", "/leases", R"({"ttl_ms":-1})", 400, "wrong_field"},
      {"POST", "/leases", R"({"ttl_ms":9000000000001})", 400, "wrong_field"},
      {"PUT", "/leases/5", "", 404, "no_such_lease"},
      {"PUT", "/leases/x", "", 400, "bad_parameter"},
      {"POST", "/compact", R"({"revision":99})", 416, "future_revision"},
  };
  for (const auto& r : rows) {
    const auto reply = cluster.client(3).request(r.method, r.target, r.body);
    REQUIRE(reply);
    CAPTURE(r.target.substr(0, 40));
    CHECK_MESSAGE(reply->status == r.status, reply->body);
    CHECK(json::parse(reply->body).value("error", "") == r.error);
  }
  CHECK(cluster.client(1).request("POST", "/compact", R"({"revision":2})")->status == 200);
  CHECK(cluster.client(1).request("POST", "/compact", R"({"revision":1})")->status == 410);
  CHECK(cluster.trouble() == "");
}

TEST_CASE("the command line does what its verbs say, and says what is wrong in one line") {
  process_cluster cluster;
  INFO(cluster.report());
  REQUIRE(cluster.start());
  const auto at = endpoints_of(cluster);
  const auto says = [&](const std::string& words, const std::string& out, int code = 0) {
    const auto e = quorate(words, at);
    CHECK_MESSAGE(e.out == out, words);
    CHECK_MESSAGE(e.code == code, words);
  };
  says("put a/b hello", "2\n");
  says("get a/b", "hello");
  says("get none", "quorate: Key not found.\n", 3);
  says("incr n 5", "5\n");
  says("incr n -- -7", "-2\n");
  // None of them may become another number, or nothing.
  for (const auto* words :
       {"incr n 99999999999999999999", "incr n 010", "incr n 0x10", "incr n 1.5", "put z v --ttl=0",
        "put z v --lease=0", "get n --revision=0", "get ''", "put '' x"})
    CHECK_MESSAGE(quorate(words, at).code == 2, words);
  says("protocol", "mencius\n");
  CHECK(quorate("balancer", at).code == 0);
  says("scan", "a/b\thello\nn\t-2\n");
  says("scan --keys-only a", "a/b\n");
  says("del a/b", "1\n");
  says("del a/b", "0\n", 3);
  says(R"(append k '{"x": 1}')", "0\n");
  says("log", "0\tk\t{\"x\":1}\n");
  says(R"(append k 2)", "1\n");
  says("trim 1", "1\n");
  says("trim 9", "quorate: The log has only 2 entries.\n", 1);
  says("log", "1\tk\t2\n");
  CHECK(cluster.client(2).get("/log?from=0")->status == 410);
  CHECK(cluster.client(2).get("/log?from=1")->status == 200);
  const auto lease = std::to_string(std::stoull(quorate("lease grant 600000", at).out));
  says("put held x --lease=" + lease, "6\n");
  says("lease revoke " + lease, "1\n");
  says("get held", "quorate: Key not found.\n", 3);
  for (int i = 0; i < 5; ++i)
    REQUIRE(cluster.client(1).request("PUT", "/kv/many%2F%ff" + std::to_string(i), "x")->status == 200);
  says("del --prefix many/", "5\n");
  says("del --prefix many/", "0\n", 3);
  says("scan --keys-only", "n\n");
  CHECK(quorate("history --revisions=3", at).out.find("revisions_max\t3\n") != std::string::npos);
  CHECK(quorate("get n --revision=2", at).out.find("is compacted") != std::string::npos);
  says("lock job -- sh -c 'exit 7'", "", 7);
  // Whoever ends the lease lets the next one in: so the program ends.
  const auto started = (cluster.directory() / "started").string();
  const auto ended =
      quorate("lock job --ttl=2000 -- sh -c 'touch " + started + "; exec sleep 30' & " +
                  "for i in $(seq 400); do test -e " + started + " && break; sleep 0.05; done; quorate='" +
                  std::string{QUORATE_COMMAND} + "'; $quorate --endpoints=" + at +
                  " lease revoke $($quorate --endpoints=" + at +
                  " --json lease list | grep -o '\"id\":[0-9]*' | cut -d: -f2); wait $!; echo $?",
              at);
  CHECK_MESSAGE(ended.out.ends_with("1\n"), ended.out);
  CHECK(quorate("bench put --clients=4 --seconds=1", at).out.find("requests/s") != std::string::npos);
  CHECK(quorate("boil", at).out == "quorate: unknown subcommand \"boil\" (see --help)\n");
  CHECK(quorate("", at).code == 2);
  CHECK(quorate("--timeout=300 get a", "127.0.0.1:1").code == 1);
  CHECK(quorate("get a", "nowhere").out ==
        "quorate: \"nowhere\" is not a valid endpoint: it must be host:port\n");
  CHECK(quorate("get a >&-", at).code != 0);
  CHECK(cluster.trouble() == "");
}

TEST_CASE("the manual page of the command line has every verb") {
  const auto verbs = quorate("completion", "127.0.0.1:1").out;
  const auto from = verbs.find("words=\"") + 7;
  std::istringstream words{verbs.substr(from, verbs.find('"', from) - from)};
  const auto page = file_text(source_dir() + "/runtime/cli/quorate.1");
  std::size_t seen = 0;
  for (std::string verb; words >> verb; ++seen)
    CHECK_MESSAGE(std::regex_search(page, std::regex{R"(\n\.B[IR]? [^\n]*\b)" + verb + R"(\b)"}), verb);
  CHECK(seen > 20);
}

TEST_CASE("a lock is held by one at a time while nodes are killed, and passes on when its holder is gone") {
  process_cluster cluster;
  INFO(cluster.report());
  REQUIRE(cluster.start());
  quorate::client_options options{.cluster = "processes", .nodes = {}, .limits = {}};
  for (std::size_t n = 1; n <= 3; ++n)
    options.nodes.push_back({"127.0.0.1", cluster.peer_port(n)});
  std::atomic<int> inside{0};
  std::atomic<int> turns{0};
  std::atomic<int> together{0};
  std::vector<std::thread> threads;
  threads.reserve(3);
  for (int i = 0; i < 3; ++i)
    threads.emplace_back([&] {
      quorate::client own{options};
      for (int n = 0; n < 4; ++n) {
        const quorate::kv_lock lock{own, "only one", 20s};
        together += inside.fetch_add(1) == 0 ? 0 : 1;
        std::this_thread::sleep_for(60ms);
        --inside;
        ++turns;
      }
    });
  for (std::size_t n = 1; n <= 3; ++n) {
    std::this_thread::sleep_for(300ms);
    cluster.kill9(n);
    cluster.launch(n);
    REQUIRE(cluster.wait_healthy(n));
  }
  for (auto& t : threads)
    t.join();
  CHECK(turns == 12);
  CHECK(together == 0);
  quorate::client c{options};
  quorate::kv store{c};
  CHECK(store.put("a", "1").value.put().version() == 1);
  quorate::kvs::msg::Txn txn;
  txn.add_success()->mutable_put()->set_key("a");
  txn.mutable_success(0)->mutable_put()->set_prev_kv(true);
  txn.add_success()->mutable_range()->set_key("a");
  const auto answer = store.txn(txn);
  REQUIRE(answer.ok());
  CHECK(answer.value.txn().responses(0).put().previous().value() == "1");
  CHECK(answer.value.txn().responses(1).range().entries_size() == 1);
  // One that only reads runs as a query, with the result that it has as a command.
  txn.mutable_success()->DeleteSubrange(0, 1);
  quorate::kvs::msg::Command logged;
  *logged.mutable_txn() = txn;
  const auto read = store.txn(txn);
  REQUIRE(read.ok());
  CHECK(read.value.txn().responses(0).range().entries_size() == 1);
  CHECK(read.value.SerializeAsString() == store.execute(logged).value.SerializeAsString());
  CHECK(store.list("").value.count() == 1);
  CHECK(store.del("a").value.delete_range().deleted() == 1);
  CHECK(store.get("a").value.entries_size() == 0);
  CHECK(store.revoke(7).code == quorate::errc::no_such_lease);
  // More watches of a large value than one connection has room for at a time.
  std::atomic<int> told = 0;
  std::vector<std::unique_ptr<quorate::kv_watch>> watches(12);
  for (auto& watch : watches)
    watch = store.watch("large", [&](const auto& events) { told += static_cast<int>(events.list.size()); });
  for (const auto filling : {'a', 'b'})
    REQUIRE(store.put("large", std::string(600'000, filling)).ok());
  for (int tries = 0; told < 24 && tries < 6'000; ++tries)
    std::this_thread::sleep_for(10ms);
  CHECK(told == 24);
  CHECK(cluster.trouble() == "");
}

}  // namespace kv_test
