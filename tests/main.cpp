// SPDX-License-Identifier: BSD-3-Clause
#define DOCTEST_CONFIG_IMPLEMENT
#include "tests/source_dir.hpp"

#include <doctest/doctest.h>

#include <cstdlib>
#include <iostream>

namespace {

bool ran_nothing = false;

/// doctest itself reports success when a misspelt or outdated filter selects no case.
struct empty_run_listener : doctest::IReporter {
  explicit empty_run_listener(const doctest::ContextOptions&) {}
  void test_run_end(const doctest::TestRunStats& run) override {
    ran_nothing = run.numTestCasesPassingFilters == 0;
  }

  void report_query(const doctest::QueryData&) override {}
  void test_run_start() override {}
  void test_case_start(const doctest::TestCaseData&) override {}
  void test_case_reenter(const doctest::TestCaseData&) override {}
  void test_case_end(const doctest::CurrentTestCaseStats&) override {}
  void test_case_exception(const doctest::TestCaseException&) override {}
  void test_case_skipped(const doctest::TestCaseData&) override {}
  void subcase_start(const doctest::SubcaseSignature&) override {}
  void subcase_end() override {}
  void log_assert(const doctest::AssertData&) override {}
  void log_message(const doctest::MessageData&) override {}
};

REGISTER_LISTENER("empty_run", 1, empty_run_listener);

}  // namespace

std::string quorate::testing::source_dir() {
  return QUORATE_SOURCE_DIR;
}

int main(int argc, char** argv) {
  // What replays a failing seed of ours.
  ::setenv("QUORATE_REPLAY", "./tests/run.sh", 0);
  ::setenv("QUORATE_STALL_TOLERANT", "1", 0);
  const auto status = doctest::Context(argc, argv).run();
  if (ran_nothing)
    std::cerr << "ERROR: no test case matches the filters; --list-test-cases names the cases.\n";
  return ran_nothing ? EXIT_FAILURE : status;
}
