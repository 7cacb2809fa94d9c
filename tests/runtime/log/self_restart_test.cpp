// SPDX-License-Identifier: BSD-3-Clause
// A process that restarts itself while its other threads work.
#include "runtime/base/supervision/self_restart.hpp"

#include "runtime/base/log/last_line.hpp"
#include "runtime/process_start.hpp"
#include "tests/harness/core/temporary_directory.hpp"
#include "tests/harness/process/child_test.hpp"

#include <doctest/doctest.h>

#include <array>
#include <fstream>
#include <latch>

namespace self_restart_test {

namespace {

using namespace quorate;
using namespace quorate::testing;

constexpr unsigned restarts = 60;
constexpr int creating_threads = 8;

/// Returns the exit code and the stderr of a child's test case.
std::string outcome_of(const std::string& test_case) {
  const temporary_directory scratch;
  const auto file = scratch.path() / "stderr";
  const auto status = child_test{test_case, file.string()}.wait();
  REQUIRE(WIFEXITED(status));
  std::ifstream in{file};
  return std::to_string(WEXITSTATUS(status)) + " " + std::string{std::istreambuf_iterator<char>{in}, {}};
}

void begin_child() {
  ::dup2(::open(child_argument(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600), STDERR_FILENO);
  begin_process();
}

TEST_CASE("(child) a process that restarts itself while it creates threads" * doctest::skip()) {
  if (child_argument() == nullptr)
    return;
  begin_child();
  if (self_restarts() == restarts)
    end_process("all restarts are done");
  prepare_self_restart();
  static std::latch is_creating{creating_threads};
  for (auto count = 0; count < creating_threads; ++count)
    std::thread{[] {
      is_creating.count_down();
      for (;;)
        std::thread{[] {}}.join();
    }}.detach();
  is_creating.wait();
  restart_process();
  end_process("the restart has failed");
}

TEST_CASE("a thread that cannot be created during a restart does not end the process") {
  CHECK(outcome_of("(child) a process that restarts itself while it creates threads") ==
        "1 node_runtime: all restarts are done\n");
}

TEST_CASE("(child) a process that cannot replace itself" * doctest::skip()) {
  if (child_argument() == nullptr)
    return;
  begin_child();
  const std::array<char*, 1> none{};
  replace_process("/", none.data(), none.data());
  end_process("the restart has failed");
}

TEST_CASE("after a failed restart, the process says why it ends") {
  CHECK(outcome_of("(child) a process that cannot replace itself") ==
        "1 node_runtime: the restart has failed\n");
}

}  // namespace

}  // namespace self_restart_test
