// SPDX-License-Identifier: BSD-3-Clause
// Real nodes that speak TLS to one another and to clients, and know who may do what.
#include "actors/sanitized.hpp"
#include "runtime/base/tls/certificates.hpp"
#include "runtime/client/kv.hpp"
#include "tests/built_files.hpp"
#include "tests/harness/process/certificates.hpp"
#include "tests/harness/process/plain_socket.hpp"
#include "tests/process/paced_load.hpp"
#include "tests/process/waiting.hpp"

#include <doctest/doctest.h>
#include <nlohmann/json.hpp>

#include <sys/stat.h>

#include <atomic>
#include <cstdio>
#include <fstream>
#include <thread>

namespace tls_process_test {

namespace {

using namespace quorate::testing;
using namespace std::chrono_literals;
using clock = std::chrono::steady_clock;

constexpr std::string_view success = R"({"status":"success"})";

quorate::client_options options_of(const process_cluster& cluster, const certificates& all,
                                   const std::string& user) {
  std::string nodes;
  for (std::size_t n = 1; n <= cluster.size(); ++n)
    nodes += (n > 1 ? ",127.0.0.1:" : "127.0.0.1:") + std::to_string(cluster.peer_port(n));
  return quorate::client_options::to("processes", nodes, all.file(user));
}

/// Puts one key after the other until it is told to stop.
class load {
public:
  load(const process_cluster& cluster, const certificates& all, const std::string& user)
      : through_(options_of(cluster, all, user)), thread_([this] {
          quorate::kv store{through_};
          for (std::uint64_t i = 0; !enough_; ++i) {
            const auto began = clock::now();
            const auto got = store.put("load", std::to_string(i));
            longest_ = std::max(longest_, clock::now() - began);
            ++(got.ok() ? good_ : bad_);
            std::this_thread::sleep_for(client_pause());
          }
        }) {}
  ~load() { end(); }
  void end() {
    enough_ = true;
    if (thread_.joinable())
      thread_.join();
  }
  [[nodiscard]] std::uint64_t good() const { return good_; }
  [[nodiscard]] std::uint64_t bad() const { return bad_; }
  [[nodiscard]] double longest_ms() const {
    return std::chrono::duration<double, std::milli>(longest_).count();
  }

private:
  quorate::client through_;
  std::atomic<bool> enough_ = false;
  std::atomic<std::uint64_t> good_ = 0;
  std::atomic<std::uint64_t> bad_ = 0;
  clock::duration longest_{};
  std::thread thread_;
};

void wait_for_more(const load& running) {
  const auto before = running.good();
  CHECK(soon([&] { return running.good() >= before + 20; }));
}

}  // namespace

TEST_CASE("a cluster over TLS serves clients with a certificate while a node is killed, and nobody else") {
  const certificates all{cli_program()};
  REQUIRE(all.made());
  process_cluster cluster{{.more_spec = all.spec(false, "  access = \"open\"\n")}};
  INFO(cluster.report());
  REQUIRE(cluster.start());
  const auto options = options_of(cluster, all, "admin");
  quorate::client own{options};
  quorate::kv store{own};
  for (int i = 0; i < 200; ++i) {
    if (i == 100)
      cluster.kill9(2);
    REQUIRE(store.put("k", std::to_string(i)).ok());
  }
  cluster.launch(2);
  REQUIRE(cluster.wait_healthy(2));
  CHECK(cluster.client(2).get("/kv/k")->body == "199");
  auto without = options;
  without.tls = {};
  without.limits.deadline = 500ms;
  quorate::client stranger{without};
  CHECK(quorate::kv{stranger}.put("k", "x").code == quorate::errc::no_quorum);
  CHECK(cluster.wait_log(1, "refused a connection from 127.0.0.1: the peer does not speak TLS"));
  CHECK(cluster.trouble() == "");
}

TEST_CASE("whoever cannot prove who he is gets nowhere, each with his own sentence, while writes go on") {
  const certificates all{cli_program()};
  const certificates others{cli_program()};
  REQUIRE(all.made());
  process_cluster cluster{{.more_spec = all.spec(true)}};
  INFO(cluster.report());
  REQUIRE(all.start(cluster));
  load running{cluster, all, "admin"};
  wait_for_more(running);
  const std::string ca = all.place() / "ca";
  const auto make = [&](const std::string& name, const quorate::certificate_request& what) {
    REQUIRE(!quorate::issue_certificate(ca, all.place() / name, what));
    return std::vector<std::string>{"--cert", all.file(name + ".pem"), "--key", all.file(name + ".key")};
  };
  REQUIRE(all.change({"user", "processes", "mallory"}));
  REQUIRE(all.change({"revoke", "mallory"}));
  for (std::size_t n = 1; n <= 3; ++n)
    cluster.signal(n, SIGHUP);
  REQUIRE(cluster.wait_log(1, "certificates reloaded"));
  using std::chrono::hours;
  using words = std::vector<std::string>;
  const std::vector<std::pair<words, std::string>> strangers{
      {make("nobody", {"", {"host"}}), "its certificate has no spiffe:// identity"},
      {make("two", {"spiffe://processes/node/n2,URI:spiffe://processes/node/n3", {}}),
       "more than one identity"},
      {make("prod", {"spiffe://prod/node/n2", {}}),
       "is for spiffe://prod/node/n2, but this cluster is spiffe://processes"},
      {make("old", {"spiffe://processes/node/n2", {}, hours{1}, hours{-48}}), "certificate has expired"},
      {make("early", {"spiffe://processes/node/n2", {}, hours{48}, hours{24}}),
       "certificate is not yet valid"},
      {{"--cert", others.file("n2.pem"), "--key", others.file("n2.key")}, "its certificate is not accepted"},
      {{"--cert", all.file("mallory.pem"), "--key", all.file("mallory.key")}, "certificate revoked"},
      {{}, "the peer presented no certificate"},
      {{"--cert", all.file("admin.pem"), "--key", all.file("admin.key"), "--tls-max", "1.2"},
       "the peer does not speak TLS 1.3"},
  };
  const auto ask = [&](std::uint16_t port, const words& more) {
    words all_words{"/usr/bin/curl", "-sS", "-m", "3", "--cacert", all.file("ca.pem")};
    all_words.insert(all_words.end(), more.begin(), more.end());
    all_words.push_back("https://127.0.0.1:" + std::to_string(port) + "/kv/load");
    return run_program(all_words, all.place()).output;
  };
  for (const auto& stranger : strangers) {
    const auto& who = stranger.first;
    const auto& line = stranger.second;
    CAPTURE(line);
    CHECK(ask(cluster.peer_port(1), who).empty());
    CHECK(cluster.wait_log(1, "transport refused a connection from 127.0.0.1: "));
    const auto said = [&] {
      for (const auto& one : cluster.log_lines(1, "transport refused"))
        if (one.find(line) != std::string::npos)
          return true;
      return false;
    };
    CHECK(soon(said));
    // Clients may come without one, and then they are nobody.
    const auto answer = ask(cluster.http_port(1), who);
    CHECK_MESSAGE((who.empty() ? answer.find("unauthenticated") != std::string::npos : answer.empty()),
                  answer);
  }
  wait_for_more(running);
  running.end();
  CHECK(running.bad() == 0);
  CHECK(cluster.log_lines(1, "lost the connection").empty());
  CHECK(cluster.trouble() == "");
}

TEST_CASE("new certificates, another authority and a revocation count under load, without a restart" *
          doctest::test_suite("timed")) {
  const certificates all{cli_program()};
  REQUIRE(all.made());
  process_cluster cluster{{.more_spec = all.spec(true)}};
  INFO(cluster.report());
  REQUIRE(all.start(cluster));
  load running{cluster, all, "admin"};
  wait_for_more(running);
  // Counted before anything changes: the nodes look by themselves, too.
  const auto renew = [&](const std::vector<std::string>& change) {
    const std::string line = "certificates reloaded";
    std::vector<std::size_t> before;
    for (std::size_t n = 1; n <= 3; ++n)
      before.push_back(cluster.log_lines(n, line).size());
    REQUIRE(all.change(change));
    for (std::size_t n = 1; n <= 3; ++n)
      cluster.signal(n, SIGHUP);
    for (std::size_t n = 1; n <= 3; ++n)
      REQUIRE(soon([&] { return cluster.log_lines(n, line).size() > before[n - 1]; }));
    wait_for_more(running);
    CHECK(all.curl(cluster, 1, "/kv/load").find_first_not_of("0123456789") == std::string::npos);
  };
  renew({"renew", "n1", "n2", "n3", "admin"});
  // A file that is broken changes nothing.
  const auto good = file_text(all.file("n1.pem"));
  std::ofstream{all.file("n1.pem")} << "nonsense";
  cluster.signal(1, SIGHUP);
  CHECK(cluster.wait_log(1, "keeping the old certificates"));
  wait_for_more(running);
  std::ofstream{all.file("n1.pem")} << good;

  renew({"authority"});
  renew({"renew", "n1", "n2", "n3", "admin"});
  renew({"authority", "--forget-old"});

  // A member that is revoked is out, though it is connected and says nothing wrong.
  REQUIRE(all.change({"revoke", "n3"}));
  const auto revoked = clock::now();
  for (const std::size_t n : {1, 2})
    cluster.signal(n, SIGHUP);
  REQUIRE(cluster.wait_log(1, "certificate revoked"));
  REQUIRE(cluster.wait_log(2, "certificate revoked"));
  std::printf("a revoked node is out after %.2f s\n",
              std::chrono::duration<double>(clock::now() - revoked).count());
  CHECK(clock::now() - revoked < 10s);
  running.end();
  CHECK(running.bad() == 0);
  std::printf("%llu puts while certificates changed, the longest took %.0f ms\n",
              static_cast<unsigned long long>(running.good()), running.longest_ms());
  CHECK(cluster.trouble() == "");
}

TEST_CASE("what is forbidden stays undone at every node from its acknowledgement on, and no secret is "
          "written anywhere") {
  const certificates all{cli_program()};
  REQUIRE(all.made());
  process_cluster cluster{{.more_spec = all.spec(true), .log_level = "trace"}};
  INFO(cluster.report());
  REQUIRE(all.start(cluster));
  REQUIRE(all.change({"user", "processes", "alice"}));
  const std::string password = "a password that nobody sees";
  const auto set = [&](std::size_t node, const std::string& body) {
    return all.curl(cluster, node, "/access/users/alice", {"-X", "PUT", "-d", body});
  };
  CHECK(set(1, R"({"password":")" + password + R"(","roles":["writer"]})") == success);
  // Right after that, at any node, in whichever way he says who he is.
  const std::vector<std::string> by_password{"-u", "alice:" + password};
  const auto login = nlohmann::json::parse(all.curl(
      cluster, 2, "/access/login", {"-d", R"({"user":"alice","password":")" + password + "\"}"}, ""));
  const auto token = login.at("token").get<std::string>();
  const std::vector<std::string> by_token{"-H", "Authorization: Bearer " + token};
  const auto put = [&](std::size_t node, std::vector<std::string> who, const std::string& certificate = "") {
    who.insert(who.end(), {"-X", "PUT", "-d", "x"});
    return all.curl(cluster, node, "/kv/own", who, certificate);
  };
  const auto may = [](const std::string& answer) { return answer.starts_with("{\"revision\""); };
  for (std::size_t n = 1; n <= 3; ++n) {
    CHECK(may(put(n, by_password)));
    CHECK(may(put(n, by_token)));
    CHECK(may(put(n, {}, "alice")));
  }
  quorate::client own{options_of(cluster, all, "alice")};
  quorate::kv store{own};
  CHECK(store.put("own", "y").ok());
  // The client of the library takes the token, too.
  std::ofstream{all.file("laptop.token")} << token << '\n';
  REQUIRE(::chmod(all.file("laptop.token").c_str(), 0600) == 0);
  quorate::client laptop{options_of(cluster, all, "laptop")};
  quorate::kv from_laptop{laptop};
  CHECK(from_laptop.put("own", "by token").ok());
  CHECK(from_laptop.get("own").ok());
  const auto forbidden = [](const std::string& answer) {
    return answer.find("\"forbidden\"") != std::string::npos;
  };
  for (int round = 0; round < 6; ++round) {
    const auto node = static_cast<std::size_t>(round % 3 + 1);
    CAPTURE(round);
    if (round == 3) {
      cluster.kill9(2);
      cluster.launch(2);
    }
    // From this round on, the restarted node gets requests again.
    if (round == 4)
      REQUIRE(all.start(cluster));
    const auto others = round == 3 ? std::size_t{1} : node % 3 + 1;
    REQUIRE(set(others, R"({"roles":["reader"]})") == success);
    CHECK(forbidden(put(round == 3 ? 3 : node, by_password)));
    CHECK(forbidden(put(others, by_token)));
    CHECK(store.put("own", "z").code == quorate::errc::forbidden);
    CHECK(from_laptop.put("own", "z").code == quorate::errc::forbidden);
    CHECK(store.get("own").ok());
    REQUIRE(set(others, R"({"roles":["writer"]})") == success);
    CHECK(may(put(round == 3 ? 3 : node, by_password)));
    CHECK(store.put("own", "z").ok());
  }
  // Reads that ask no other node, too.
  const auto read_here = [&] { return all.curl(cluster, 1, "/kv/own?consistency=local", {}, "alice"); };
  CHECK(may(put(1, {}, "alice")));
  CHECK(read_here() == all.curl(cluster, 1, "/kv/own", {}, "alice"));
  REQUIRE(set(1, R"({"roles":[]})") == success);
  CHECK(forbidden(read_here()));
  REQUIRE(set(1, R"({"roles":["writer"]})") == success);
  REQUIRE(set(1, R"({"disabled":true})") == success);
  CHECK(put(3, by_token).find("unauthenticated") != std::string::npos);
  CHECK(store.put("own", "z").code != quorate::errc::ok);
  CHECK(from_laptop.put("own", "z").code != quorate::errc::ok);

  // Whoever guesses has nothing of it, and slows nobody else down.
  std::size_t looked_at = 0;
  for (int i = 0; i < 30; ++i)
    looked_at += put(1, {"-u", "admin:guess number " + std::to_string(i)}).find("wrong_credentials") !=
                 std::string::npos;
  CHECK(looked_at >= 5);
  CHECK(looked_at <= 20);
  CHECK(may(all.curl(cluster, 1, "/kv/own", {"-X", "PUT", "-d", "x"})));

  for (std::size_t n = 1; n <= 3; ++n)
    CHECK(cluster.stop(n));
  std::size_t files = 0;
  for (const auto& file : std::filesystem::recursive_directory_iterator{cluster.directory()}) {
    if (!file.is_regular_file())
      continue;
    ++files;
    const auto text = file_text(file.path());
    for (const auto& secret : {password, token, std::string{"guess number"}, std::string{"PRIVATE KEY"}})
      CHECK_MESSAGE(text.find(secret) == std::string::npos, file.path() << " has " << secret);
  }
  CHECK(files > 10);
}

TEST_CASE("ten thousand who begin to shake hands and say no more take neither memory nor anybody's turn") {
  const certificates all{cli_program()};
  process_cluster cluster{{.more_spec = all.spec(true)}};
  INFO(cluster.report());
  REQUIRE(all.start(cluster));
  const auto resident_mib = [&] {
    std::ifstream pages{"/proc/" + std::to_string(cluster.id(1)) + "/statm"};
    double whole = 0;
    double resident = 0;
    pages >> whole >> resident;
    return resident * static_cast<double>(::sysconf(_SC_PAGESIZE)) / 1'048'576;
  };
  load running{cluster, all, "admin"};
  wait_for_more(running);
  const auto before = resident_mib();
  auto most = before;
  // The first bytes of a ClientHello of 512.
  const std::string begun{"\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03", 11};
  std::vector<plain_socket> half;
  for (int i = 0; i < 10'000; ++i) {
    half.emplace_back(i % 2 == 0 ? cluster.http_port(1) : cluster.peer_port(1));
    half.back().send(begun);
    if (half.size() < 500)
      continue;
    most = std::max(most, resident_mib());
    half.clear();
  }
  wait_for_more(running);
  CHECK(all.curl(cluster, 1, "/kv/load").find_first_not_of("0123456789") == std::string::npos);
  running.end();
  CHECK(running.bad() == 0);
  std::printf("10,000 half handshakes: %.0f MiB before, %.0f at most, the longest put %.0f ms\n", before,
              most, running.longest_ms());
  // AddressSanitizer holds freed memory back.
  CHECK((quorate::sanitized || most - before < 200));
  CHECK(cluster.trouble() == "");
}

TEST_CASE("over HTTPS a node shows who it is, and refuses what is no TLS") {
  const certificates all{cli_program()};
  process_cluster cluster{{.nodes = 1, .more_spec = all.spec(true)}};
  REQUIRE(all.start(cluster));
  const auto url = "https://127.0.0.1:" + std::to_string(cluster.http_port(1));
  const auto run = [&](std::vector<std::string> more) {
    more.insert(more.begin(), {"/usr/bin/curl", "-sS", "-m", "5"});
    return run_program(more, all.place());
  };
  CHECK(run({"-K", all.file("curl.conf"), "-X", "PUT", "-d", "hello", url + "/kv/greeting"}).output ==
        R"({"revision":2,"version":1})");
  CHECK(run({"--cacert", all.file("ca.pem"), "-X", "PUT", "-d", "evil", url + "/kv/greeting"})
            .output.find("unauthenticated") != std::string::npos);
  // The command line takes the same file.
  const auto got =
      run_program({cli_program(), "-K", all.file("curl.conf"),
                   "--endpoints=127.0.0.1:" + std::to_string(cluster.http_port(1)), "get", "greeting"},
                  all.place());
  CHECK_MESSAGE(got.output == "hello", got.errors);
  // Who trusts nobody here does not talk to it, and it does not talk in the clear.
  CHECK(run({url + "/healthz"}).output.empty());
  const auto clear = cluster.client(1, 1'000ms).get("/healthz");
  REQUIRE(clear);
  CHECK(clear->body.find("tls_required") != std::string::npos);
}

}  // namespace tls_process_test
