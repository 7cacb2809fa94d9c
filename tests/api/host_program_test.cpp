// SPDX-License-Identifier: BSD-3-Clause
// Runs tests/host_program, which prints the total after each of its commands.
#include "tests/built_files.hpp"
#include "tests/harness/core/temporary_directory.hpp"
#include "tests/harness/process/process_cluster.hpp"

#include <doctest/doctest.h>

#include <cstdio>

namespace api_test::host_program {

/// Returns the program's output, followed by its exit code.
std::string outcome_of(const std::string& scenario) {
  const quorate::testing::temporary_directory directory;
  const auto ports = quorate::testing::free_ports(2);
  const std::string place = directory / ".";
  const auto command = "cd '" + place + "' && timeout -s KILL 180 '" +
                       quorate::testing::built_file("tests/host_program") + "' " + scenario + " " +
                       std::to_string(ports[0]) + " " + std::to_string(ports[1]) + "; printf exit:$?";
  auto* output = ::popen(command.c_str(), "re");  // NOLINT(cert-env33-c)
  REQUIRE(output != nullptr);
  std::string text;
  for (int c = 0; (c = std::fgetc(output)) != EOF;)
    text.push_back(static_cast<char>(c));
  ::pclose(output);
  return text;
}

TEST_CASE("a program with the usual type IDs ends cleanly while globals hold a node and a client") {
  CHECK(outcome_of("return") == "1 2 exit:0");
  CHECK(outcome_of("client") == "1 2 3 exit:0");
  CHECK(outcome_of("exit-from-thread") == "1 exit:0");
}

TEST_CASE("the destructor of a global can call actors, pools and the store over TLS") {
  CHECK(outcome_of("tls-client-programs") == "1 2 3 4 child:0 5 6 7 child:0 8 9 10 child:0 11 exit:0");
}

TEST_CASE("an exit stops the node before static objects are destroyed, however long a pool may drain") {
  CHECK(outcome_of("call-stays-open") == "1 2 stopped exit:0");
}

TEST_CASE("an instance's context can be used after run_process has returned") {
  CHECK(outcome_of("keep-context") == "refused exit:0");
}

TEST_CASE("a node keeps its directory when the program changes its working directory") {
  CHECK(outcome_of("chdir") == "1 tables:1 2 exit:0");
}

TEST_CASE("the child of a fork exits, and cannot start a node") {
  CHECK(outcome_of("child-exits") == "1 child:7 2 exit:0");
  CHECK(outcome_of("child-starts-node") == "1 a node cannot start in the child child:7 2 exit:0");
}

TEST_CASE("the child of a fork holds neither the directory nor the ports") {
  CHECK(outcome_of("child-stays") == "1 child:-9 2 exit:0");
}

}  // namespace api_test::host_program
