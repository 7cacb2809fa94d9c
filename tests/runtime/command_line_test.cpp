// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/command_line.hpp"
#include "runtime/members/epoch_record.hpp"
#include "tests/source_dir.hpp"

#include <doctest/doctest.h>

#include <fstream>
#include <iterator>
#include <vector>

using namespace quorate;

namespace command_line_test {

namespace {

using arguments = std::vector<const char*>;

auto parse(const arguments& list) {
  return parse_command_line(list);
}

std::string told(const arguments& list) {
  const auto result = parse(list);
  const auto* problem = std::get_if<failure>(&result);
  if (problem == nullptr)
    return "valid";
  CHECK(problem->code == errc::bad_config);
  const std::string hint = " (see --help)";
  REQUIRE(problem->message.ends_with(hint));
  CHECK(problem->message.find('\n') == std::string::npos);
  return problem->message.substr(0, problem->message.size() - hint.size());
}

}  // namespace

TEST_CASE("options are taken with an equals sign or as the next word") {
  for (const auto& list :
       {arguments{"--config-file=c", "--node=n1", "--data-dir=d=1", "--log-level=debug"},
        arguments{"--log-level", "debug", "--data-dir", "d=1", "--node", "n1", "--config-file", "c"}}) {
    const auto result = parse(list);
    REQUIRE(std::holds_alternative<options>(result));
    const auto& o = std::get<options>(result);
    CHECK(o.config_file == "c");
    CHECK(o.node == "n1");
    CHECK(o.data_dir == "d=1");
    CHECK(o.level == log_level::debug);
  }
}

TEST_CASE("values reach the node unchanged") {
  for (const std::string value : {"-d", "[a,b]", "a b", "\"a\"", "++", "{}"}) {
    const auto result =
        parse({"--config-file=--c", "--node=n1", "--data-dir", value.c_str(), "--core-dumps"});
    REQUIRE(std::holds_alternative<options>(result));
    CHECK(std::get<options>(result).config_file == "--c");
    CHECK(std::get<options>(result).data_dir == value);
    CHECK(std::get<options>(result).core_dumps);
  }
  CHECK(told({"--node=", "n1"}) == "--node needs a value");
  CHECK(told({"--data-dir=d", "--show=false"}) == "--show takes no value");
  CHECK(told({"--data-dir=d", "--show", "--show"}) == "valid");
}

TEST_CASE("the member to join is an address or a URL") {
  for (const auto* member : {"[::1]:8101", "https://[::1]:8101/"}) {
    const auto result = parse({"--config-file=c", "--node=n1", "--data-dir=d", "--join", member});
    REQUIRE(std::holds_alternative<options>(result));
    CHECK(std::get<options>(result).join == "[::1]:8101");
  }
  CHECK(told({"--config-file=c", "--node=n1", "--data-dir=d", "--join=n2"}) ==
        "--join: \"n2\" is not a valid HOST:PORT");
}

TEST_CASE("the log level is info unless it is given") {
  const auto result = parse({"--config-file=c", "--node=n1", "--data-dir=d"});
  REQUIRE(std::holds_alternative<options>(result));
  CHECK(std::get<options>(result).level == log_level::info);
  for (const auto* name : {"trace", "debug", "info", "warn", "error", "off"})
    CHECK(told({"--config-file=c", "--node=n1", "--data-dir=d", "--log-level", name}) == "valid");
}

TEST_CASE("each mistake on the command line has its one line") {
  CHECK(told({}) == "--config-file is missing");
  CHECK(told({"--config-file=c"}) == "--node is missing");
  CHECK(told({"--config-file=c", "--node=n1"}) == "--data-dir is missing");
  CHECK(told({"start"}) == "unexpected argument \"start\"");
  CHECK(told({"--node=n1", "n2"}) == "unexpected argument \"n2\"");
  CHECK(told({""}) == "unexpected argument \"\"");
  CHECK(told({"-"}) == "unexpected argument \"-\"");
  CHECK(told({"--"}) == "unexpected argument \"--\"");
  CHECK(told({"a\nb"}) == "unexpected argument \"a?b\"");
  CHECK(told({"-n", "n1"}) == "unknown option \"-n\"");
  CHECK(told({"--nod=n1"}) == "unknown option \"--nod\"; did you mean --node?");
  CHECK(told({"--config=c"}) == "unknown option \"--config\"");
  CHECK(told({"--conf-file=c"}) == "unknown option \"--conf-file\"; did you mean --config-file?");
  CHECK(told({"--caf.scheduler.max-threads=1"}) == "unknown option \"--caf.scheduler.max-threads\"");
  CHECK(told({"--node="}) == "--node needs a value");
  CHECK(told({"--node"}) == "--node needs a value");
  CHECK(told({"--node", ""}) == "--node needs a value");
  CHECK(told({"--node", "--data-dir=d"}) == "--node needs a value");
  CHECK(told({"--node=n1", "--node=n1"}) == "--node is given twice");
  CHECK(told({"--node=n1", "--node", "n2"}) == "--node is given twice");
  CHECK(told({"--help=1"}) == "--help takes no value");
  CHECK(told({"--config-file=c", "--node=n1", "--data-dir=d", "--log-level=loud"}) ==
        "--log-level: \"loud\" is not one of trace, debug, info, warn, error, off");
}

TEST_CASE("help and version go before every mistake") {
  for (const auto& list : {arguments{"--help"}, arguments{"stray", "--node=", "--help"}}) {
    const auto result = parse(list);
    REQUIRE(std::holds_alternative<help_text>(result));
    const auto& text = std::get<help_text>(result).text;
    for (const auto* part : {"--config-file",
                             "--node",
                             "--data-dir",
                             "--log-level",
                             "--help",
                             "--version",
                             "cluster.name",
                             "cluster.protocol",
                             "cluster.balancer",
                             "cluster.sync",
                             "cluster.machine",
                             "cluster.nodes",
                             "cluster.timeouts.request",
                             "cluster.timeouts.heartbeat",
                             "cluster.timeouts.suspect",
                             "cluster.limits.link-bytes",
                             "cluster.limits.requests-in-flight",
                             "cluster.limits.connections",
                             "cluster.limits.log-entries",
                             "cluster.limits.log-bytes",
                             "Exit codes",
                             "SIGTERM",
                             "SIGINT"})
      CHECK_MESSAGE(text.find(part) != std::string::npos, part);
    CHECK(text.find("cluster.protocol*") == std::string::npos);  // The key has a default.
  }
  const auto result = parse({"--version"});
  REQUIRE(std::holds_alternative<help_text>(result));
  const auto& report = std::get<help_text>(result).text;
  CHECK(report.starts_with("node_runtime " + std::string{version} +
                           "\ncommit: " + std::string{build_commit()} + "\n"));
  CHECK(report.find("\nfeature levels: 1 to " + std::to_string(level_newest) + "\n") != std::string::npos);
  CHECK(report.find("\ndata directory formats: 1 to 2\n") != std::string::npos);
}

TEST_CASE("the version is the project's") {
  std::ifstream in{quorate::testing::source_dir() + "/CMakeLists.txt"};
  const std::string text{std::istreambuf_iterator<char>{in}, {}};
  CHECK(text.find("project(quorate VERSION " + std::string{version} + " ") != std::string::npos);
}

TEST_CASE("an unencrypted node beyond loopback is refused, unless the config allows it") {
  cluster_spec spec;
  auto& n1 = spec.nodes.emplace_back();
  n1.name = "n1";
  n1.http_host = "127.0.0.1";
  n1.listen_host = "10.0.0.5";
  const auto message = [&] {
    const auto failed = check_node(spec, "n1");
    return failed ? failed->message : std::string{};
  };
  CHECK(message().starts_with("cluster.tls: n1 listens on 10.0.0.5 without TLS"));
  spec.insecure = true;
  CHECK(message().empty());
  spec.insecure = false;
  spec.tls = {"ca", "cert", "key"};
  CHECK(message().empty());
  n1.http_host = "0.0.0.0";
  CHECK(message().empty());
  spec.tls.clients = false;
  CHECK(message().starts_with("cluster.insecure: n1 listens on 0.0.0.0 without cluster.tls for clients"));
}

TEST_CASE("a node that is not in the spec is told with those that are") {
  cluster_spec spec;
  spec.nodes.emplace_back().name = "n1";
  spec.nodes.emplace_back().name = "n2";
  for (auto& n : spec.nodes)
    n.listen_host = n.http_host = "127.0.0.1";
  CHECK_FALSE(check_node(spec, "n2").has_value());
  const auto problem = check_node(spec, "n3");
  REQUIRE(problem.has_value());
  CHECK(problem->code == errc::bad_config);
  CHECK(problem->message == "--node: \"n3\" is not in the cluster; its nodes: n1, n2");
}

}  // namespace command_line_test
