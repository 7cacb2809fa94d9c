// SPDX-License-Identifier: BSD-3-Clause
// What is wrong with a start is said in one line on stderr, which names it, and by the exit code.

#include "tests/harness/process/process_cluster.hpp"

#include <doctest/doctest.h>

#include <arpa/inet.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>

namespace start_mistakes_test {

namespace {

using namespace quorate::testing;

constexpr int could_not_start = 1;
constexpr int bad_config = 2;

/// The mistakes are made with the command line of node 1, in the files of a cluster that does not run.
struct mistake_fixture {
  process_cluster cluster{{.more_spec = "  insecure = true\n", .protocol = "mencius"}};
  std::vector<std::string> words = cluster.command_line(1);

  void replace(const std::string& option, const std::string& value) {
    for (auto& word : words)
      if (word.starts_with(option + "="))
        word = option + "=" + value;
  }
  void drop(const std::string& option) {
    std::erase_if(words, [&](const auto& word) { return word.starts_with(option + "="); });
  }
  /// Puts `text` where `what` is in the spec.
  void spoil_spec(const std::string& what, const std::string& text) {
    auto spec = file_text(cluster.spec());
    const auto at = spec.find(what);
    REQUIRE(at != spec.npos);
    spec.replace(at, what.size(), text);
    std::ofstream{cluster.spec()} << spec;
  }

  /// Runs it, and sees that it ends with `code` and that the last line on stderr names `parts`.
  void expect(int code, const std::vector<std::string>& parts) {
    const auto run = run_program(words, cluster.directory());
    INFO("stderr: " << run.errors);
    REQUIRE(run.end);
    CHECK(text(*run.end) == text(process_end{code, 0}));
    CHECK(run.output == "");
    // What it logged before it failed has a time in front; the mistake has the program's name.
    CHECK(mistakes(run.errors) == 1);
    const auto last = run.errors.rfind("node_runtime: ");
    REQUIRE(last != std::string::npos);
    const auto line = run.errors.substr(last);
    for (const auto& part : parts)
      CHECK_MESSAGE(line.find(part) != std::string::npos, "not named: " << part);
    CHECK(std::ranges::count(line, '\n') == 1);
  }

  static std::size_t mistakes(const std::string& errors) {
    std::size_t count = 0;
    for (auto at = errors.find("node_runtime: "); at != errors.npos;
         at = errors.find("node_runtime: ", at + 1))
      ++count;
    return count;
  }
};

/// A port that somebody else listens on.
class taken_port {
public:
  explicit taken_port(std::uint16_t port) : fd_(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_port = htons(port);
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    REQUIRE(::bind(fd_, reinterpret_cast<const sockaddr*>(&address), sizeof(address)) == 0);
    REQUIRE(::listen(fd_, 1) == 0);
  }
  ~taken_port() { ::close(fd_); }
  taken_port(const taken_port&) = delete;
  taken_port& operator=(const taken_port&) = delete;

private:
  int fd_;
};

TEST_CASE("--help explains every option and exits with 0") {
  process_cluster cluster;
  const auto run = run_program({node_runtime_path(), "--help"}, cluster.directory());
  REQUIRE(run.end);
  CHECK(text(*run.end) == "exit code 0");
  CHECK(run.errors == "");
  for (const auto* word : {"--config-file", "--node", "--data-dir", "--log-level", "--help", "cluster.name",
                           "cluster.nodes", "cluster.protocol", "SIGTERM", "Exit codes"})
    CHECK_MESSAGE(run.output.find(word) != std::string::npos, "not explained: " << word);
}

TEST_CASE("a mistake on the command line is named, exit code 2") {
  mistake_fixture fixture;
  SUBCASE("no option at all") {
    fixture.words.resize(1);
    fixture.expect(bad_config, {"--config-file", "missing"});
  }
  SUBCASE("a stray word") {
    fixture.words.push_back("verbose");
    fixture.expect(bad_config, {"unexpected argument", "verbose"});
  }
  SUBCASE("an unknown option") {
    fixture.words.push_back("--data-dirs=x");
    fixture.expect(bad_config, {"--data-dirs", "--data-dir"});
  }
  SUBCASE("an option twice") {
    fixture.words.push_back("--node=n2");
    fixture.expect(bad_config, {"--node", "twice"});
  }
  SUBCASE("no data directory") {
    fixture.drop("--data-dir");
    fixture.expect(bad_config, {"--data-dir", "missing"});
  }
  SUBCASE("an unknown log level") {
    fixture.replace("--log-level", "loud");
    fixture.expect(bad_config, {"--log-level", "loud"});
  }
  SUBCASE("an unknown node") {
    fixture.replace("--node", "n9");
    fixture.expect(bad_config, {"n9", "n1, n2, n3"});
  }
  SUBCASE("a spec that does not exist") {
    fixture.replace("--config-file", "/does/not/exist.conf");
    fixture.expect(bad_config, {"/does/not/exist.conf"});
  }
  SUBCASE("a spec that is a directory") {
    fixture.replace("--config-file", fixture.cluster.directory().string());
    fixture.expect(bad_config, {fixture.cluster.directory().string()});
  }
}

TEST_CASE("a mistake in the spec is named by its key, exit code 2") {
  mistake_fixture fixture;
  SUBCASE("an unknown key") {
    fixture.spoil_spec("protocol = ", "protocl = ");
    fixture.expect(bad_config, {"cluster.protocl"});
  }
  SUBCASE("a stray word") {
    fixture.spoil_spec("  nodes = [", "  hello\n  nodes = [");
    fixture.expect(bad_config, {"hello"});
  }
  SUBCASE("a wrong type") {
    fixture.spoil_spec("protocol = \"mencius\"", "protocol = 7");
    fixture.expect(bad_config, {"cluster.protocol"});
  }
  SUBCASE("an unknown protocol") {
    fixture.spoil_spec("\"mencius\"", "\"pixos\"");
    fixture.expect(bad_config, {"cluster.protocol", "pixos"});
  }
  SUBCASE("an unknown policy") {
    fixture.spoil_spec("  nodes = [", "  balancer = \"dice\"\n  nodes = [");
    fixture.expect(bad_config, {"cluster.balancer", "dice"});
  }
  SUBCASE("an unknown strategy") {
    fixture.spoil_spec("  nodes = [", "  sync = \"hope\"\n  nodes = [");
    fixture.expect(bad_config, {"cluster.sync", "hope"});
  }
  SUBCASE("a node twice") {
    fixture.spoil_spec("\"n2\"", "\"n1\"");
    fixture.expect(bad_config, {"cluster.nodes", "n1"});
  }
  SUBCASE("a port twice") {
    fixture.spoil_spec(std::to_string(fixture.cluster.peer_port(2)),
                       std::to_string(fixture.cluster.peer_port(1)));
    fixture.expect(bad_config, {"cluster.nodes", std::to_string(fixture.cluster.peer_port(1))});
  }
  SUBCASE("a brace too few") {
    fixture.spoil_spec("  ]\n}", "  ]\n");
    fixture.expect(bad_config, {fixture.cluster.spec().string()});
  }
  SUBCASE("an empty file") {
    std::ofstream{fixture.cluster.spec()} << "";
    fixture.expect(bad_config, {"cluster"});
  }
}

TEST_CASE("a port in use is named, exit code 1") {
  mistake_fixture fixture;
  SUBCASE("of the other nodes") {
    const taken_port taken{fixture.cluster.peer_port(1)};
    fixture.expect(could_not_start, {std::to_string(fixture.cluster.peer_port(1)), "another process"});
  }
  SUBCASE("of clients") {
    const taken_port taken{fixture.cluster.http_port(1)};
    fixture.expect(could_not_start, {std::to_string(fixture.cluster.http_port(1)), "in use"});
  }
}

TEST_CASE("an address of another machine is told as what it is, exit code 1") {
  mistake_fixture fixture;
  const auto port = std::to_string(fixture.cluster.peer_port(1));
  SUBCASE("for the other nodes") {
    fixture.spoil_spec("host = \"127.0.0.1\", port = " + port, "host = \"192.0.2.1\", port = " + port);
    fixture.expect(could_not_start, {"192.0.2.1:" + port, "other nodes", "does not belong to this machine"});
  }
  SUBCASE("for the other nodes, bound apart from what they dial") {
    fixture.spoil_spec("host = \"127.0.0.1\", port = " + port,
                       "host = \"127.0.0.1\", listen = \"192.0.2.1:80\", port = " + port);
    fixture.expect(could_not_start, {"192.0.2.1:80", "other nodes", "does not belong to this machine"});
  }
  SUBCASE("for clients") {
    const auto http = std::to_string(fixture.cluster.http_port(1));
    fixture.spoil_spec("\"127.0.0.1:" + http, "\"192.0.2.1:" + http);
    fixture.expect(could_not_start, {"192.0.2.1:" + http, "clients", "does not belong to this machine"});
  }
  SUBCASE("by a name that nobody knows") {
    fixture.spoil_spec("host = \"127.0.0.1\", port = " + port,
                       "host = \"no-such-host.invalid\", port = " + port);
    fixture.expect(could_not_start, {"no-such-host.invalid:" + port, "the name "});
  }
}

/// Names, sizes and times of all that is there.
std::string contents(const std::filesystem::path& directory) {
  std::vector<std::string> lines;
  for (const auto& entry : std::filesystem::recursive_directory_iterator{directory})
    lines.push_back(entry.path().string() + " " +
                    (entry.is_regular_file() ? std::to_string(entry.file_size()) : "") + " " +
                    std::to_string(entry.last_write_time().time_since_epoch().count()) + "\n");
  std::ranges::sort(lines);
  std::string all;
  for (const auto& line : lines)
    all += line;
  return all;
}

TEST_CASE("a start that finds a port taken, or the directory, has written nothing") {
  mistake_fixture fixture;
  const auto data = fixture.cluster.data(1);
  for (const auto port : {fixture.cluster.peer_port(1), fixture.cluster.http_port(1)}) {
    const taken_port taken{port};
    fixture.expect(could_not_start, {std::to_string(port)});
  }
  CHECK(contents(data) == "");
  fixture.cluster.launch(1);
  REQUIRE(fixture.cluster.wait_log(1, "serves clients"));
  REQUIRE(fixture.cluster.stop(1));
  const auto before = contents(data);
  for (auto i = 0; i < 3; ++i)
    for (const auto port : {fixture.cluster.peer_port(1), fixture.cluster.http_port(1)}) {
      const taken_port taken{port};
      fixture.expect(could_not_start, {std::to_string(port)});
    }
  CHECK(contents(data) == before);
}

TEST_CASE("a data directory of a running node is refused by its holder's process id, exit code 1") {
  mistake_fixture fixture;
  fixture.cluster.launch(1);
  REQUIRE(fixture.cluster.wait_log(1, "serves clients"));
  fixture.expect(could_not_start, {fixture.cluster.data(1).string(), "in use by process"});
  // A lock file is nothing that anybody could remove.
  std::filesystem::remove(fixture.cluster.data(1) / "lock");
  const auto identity = file_text(fixture.cluster.data(1) / "identity");
  fixture.expect(could_not_start, {fixture.cluster.data(1).string(), "in use by process"});
  CHECK(file_text(fixture.cluster.data(1) / "identity") == identity);
  // And the holder did not mind.
  CHECK(fixture.cluster.running(1));
  CHECK(fixture.cluster.stop(1));
}

TEST_CASE("a data directory of somebody else is refused") {
  mistake_fixture fixture;
  fixture.cluster.launch(1);
  REQUIRE(fixture.cluster.wait_log(1, "serves clients"));
  REQUIRE(fixture.cluster.stop(1));
  const auto identity = fixture.cluster.data(1) / "identity";
  const auto before = file_text(identity);
  REQUIRE(before != "");
  SUBCASE("of another node") {
    fixture.replace("--node", "n2");
    fixture.expect(bad_config, {fixture.cluster.data(1).string(), "node n1", "node n2"});
    CHECK(file_text(identity) == before);
  }
  SUBCASE("of another cluster") {
    fixture.spoil_spec("\"processes\"", "\"another\"");
    fixture.expect(bad_config, {fixture.cluster.data(1).string(), "cluster processes", "cluster another"});
    CHECK(file_text(identity) == before);
  }
  SUBCASE("with a damaged identity") {
    auto damaged = before;
    damaged[damaged.size() / 2] = static_cast<char>(damaged[damaged.size() / 2] ^ 1);
    std::ofstream{identity, std::ios::binary} << damaged;
    fixture.expect(could_not_start, {identity.string(), "damaged"});
    CHECK(file_text(identity) == damaged);
  }
  SUBCASE("without an identity, but with data") {
    std::filesystem::remove(identity);
    fixture.expect(could_not_start, {identity.string(), "missing"});
    CHECK_FALSE(std::filesystem::exists(identity));
  }
}

TEST_CASE("a directory that holds something else is left alone, exit code 2") {
  mistake_fixture fixture;
  const auto data = fixture.cluster.data(1);
  std::filesystem::create_directory(data);
  std::ofstream{data / "thesis.txt"} << "chapter 1";
  fixture.expect(bad_config, {data.string(), "thesis.txt"});
  CHECK(std::distance(std::filesystem::directory_iterator{data}, {}) == 1);
}

TEST_CASE("a flipped byte in the middle of the journal's log stops the start, exit code 1") {
  process_cluster cluster;
  INFO(cluster.report());
  REQUIRE(cluster.start());
  auto n1 = cluster.client(1);
  for (int i = 0; i < 50; ++i) {
    const auto reply = n1.post("/append_log", R"({"key":"k","value":")" + std::string(1'000, 'x') + R"("})");
    REQUIRE(reply);
    REQUIRE(reply->status == 200);
  }
  for (std::size_t n = 1; n <= 3; ++n)
    cluster.kill9(n);
  std::filesystem::path newest;
  for (const auto& file : std::filesystem::directory_iterator{cluster.data(1) / "journal"})
    if (file.path().extension() == ".segment" && file_text(file.path()).find("xxxx") != std::string::npos)
      newest = file.path();
  REQUIRE_FALSE(newest.empty());
  auto bytes = file_text(newest);
  const auto written = bytes.find_last_not_of('\0');
  REQUIRE(written > 10'000);
  // Of a record: between two there may be bytes that mean nothing.
  const auto middle = bytes.rfind("xxxx", written / 2);
  REQUIRE(middle != std::string::npos);
  bytes[middle] = static_cast<char>(bytes[middle] ^ 1);
  std::ofstream{newest, std::ios::binary} << bytes;

  const auto run = run_program(cluster.command_line(1), cluster.directory());
  INFO("stderr: " << run.errors);
  REQUIRE(run.end);
  CHECK(text(*run.end) == "exit code 1");
  CHECK(mistake_fixture::mistakes(run.errors) == 1);
  CHECK(run.errors.find((cluster.data(1) / "journal").string()) != std::string::npos);
}

}  // namespace

}  // namespace start_mistakes_test
