// SPDX-License-Identifier: BSD-3-Clause
// A minute and a half of fire, or as long as QUORATE_FIRE_SECONDS says.

#include "tests/fire/driver.hpp"
#include "tests/fire/world.hpp"
#include "tests/harness/process/kv_clients.hpp"
#include "tests/tier.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <csignal>
#include <cstdlib>
#include <random>

namespace fire_test {

namespace {

using namespace quorate::testing;

std::atomic<bool> interrupted{false};
static_assert(std::atomic<bool>::is_always_lock_free);

/// Three nodes: the first six rounds have every kind of fault, and the cluster goes on by force three times.
constexpr std::uint64_t chosen_seed = 2'658;

std::uint64_t number(const char* name, std::uint64_t otherwise) {
  const auto* given = std::getenv(name);
  return given == nullptr ? otherwise : std::strtoull(given, nullptr, 10);
}

/// Asked to end, the test ends with all of its checks, and puts everything away.
void end_early_when_asked() {
  for (const auto signal : {SIGINT, SIGTERM, SIGHUP})
    std::signal(signal, [](int) { interrupted = true; });
}

std::vector<std::string> first_strikes(std::uint64_t seed, std::size_t nodes) {
  fire_plan plan{seed, nodes};
  std::vector<std::string> out;
  for (auto i = 0; i < 200; ++i)
    for (const auto& a : plan.next().faults)
      out.push_back(text(a));
  return out;
}

TEST_CASE("one seed makes one plan, and a plan has every kind of fault") {
  for (const std::size_t nodes : {3, 5}) {
    CHECK(first_strikes(7, nodes) == first_strikes(7, nodes));
    CHECK(first_strikes(7, nodes) != first_strikes(8, nodes));
    const auto all = first_strikes(7, nodes);
    for (std::size_t d = 0; d < process_fault_kinds; ++d)
      CHECK(std::ranges::any_of(all, [&](const std::string& line) {
        return line.starts_with(std::string{to_string(static_cast<process_fault_kind>(d))} + " n");
      }));
  }
}

TEST_CASE("what clients of keys cannot have seen is noticed") {
  const auto put = [](std::string value, std::int64_t from, std::optional<std::int64_t> to) {
    timed<key_model::operation> op{{}, from, to};
    op.what.what = key_model::kind::put;
    op.what.value = std::move(value);
    return op;
  };
  const auto get = [](std::optional<std::string> value, std::int64_t from, std::int64_t to) {
    timed<key_model::operation> op{{}, from, to};
    op.what.read = std::move(value);
    return op;
  };
  const kv_history good{
      {{"k", {put("a", 1, 2), put("b", 3, std::nullopt), get("a", 4, 5), get("b", 6, 7), put("c", 8, 9)}}},
      {{2, "k=a"}, {5, "k=c"}},
      {{2, "k=a"}, {4, "k=b"}, {5, "k=c"}}};
  CHECK(violations(good) == "");
  auto wrong = good;
  wrong.by_key["k"].push_back(get("a", 10, 11));
  CHECK(violations(wrong).starts_with("no order explains"));
  wrong = good;
  wrong.by_key["k"].push_back(get(std::nullopt, 10, 11));
  CHECK(violations(wrong).starts_with("no order explains"));
  wrong = good;
  wrong.told.erase(5);
  CHECK(violations(wrong).starts_with("the watch tells nothing at revision 5"));
  wrong = good;
  wrong.told[5] = "k=b";
  CHECK(violations(wrong).starts_with("the watch tells k=b at revision 5"));
  wrong.told.clear();
  CHECK(violations(wrong) == "the watch has told nothing\n");
}

void check_single_fault(const process_fault& fault) {
  fire_options options{.lasts = {}, .own_world = why_no_own_world().empty()};
  if (const auto* protocol = std::getenv("QUORATE_PROTOCOL"))
    options.protocol = protocol;
  options.first = {fault};
  // After a snapshot, the node cannot rebuild its state from its own log.
  if (fault.what == process_fault_kind::damaged_table)
    options.first.insert(options.first.begin(), {process_fault_kind::kill_receiving, fault.node});
  fire test{options};
  const auto wrong = test.run(interrupted);
  if (!wrong.empty())
    MESSAGE(test.report());
  CHECK(wrong == "");
  CHECK(test.times(fault.what) == 1);
}

TEST_CASE("a full cluster under load accepts deletes on both ports, and resumes") {
  if (why_no_own_world().empty())
    check_single_fault({process_fault_kind::full_cluster});
  else
    report_skip("full clusters", why_no_own_world());
}

TEST_CASE("a node with a damaged table restores itself under load" * doctest::skip(!full_run())) {
  check_single_fault({.what = process_fault_kind::damaged_table, .choice = 1});
}

TEST_CASE("a node on an old copy of its directory is replaced under load" * doctest::skip(!full_run())) {
  check_single_fault({process_fault_kind::old_copy});
}

TEST_CASE("processes under fire lose nothing that they have acknowledged, and answer in one order") {
  fire_options options;
  // Among all other tests it is always the same plan: what a new one finds is no fault of the change that is tried.
  const auto explores = std::getenv("QUORATE_FIRE_SECONDS") != nullptr;
  options.seed = number("QUORATE_SEED", explores ? std::random_device{}() : chosen_seed);
  options.nodes = number("QUORATE_MEMBERS", options.seed % 2 == 0 ? 3 : 5);
  options.lasts = std::chrono::seconds{number("QUORATE_FIRE_SECONDS", full_run() ? 90 : 20)};
  if (!explores && !full_run())
    options.think = std::chrono::milliseconds{20};
  if (const auto* protocol = std::getenv("QUORATE_PROTOCOL"))
    options.protocol = protocol;
  REQUIRE(options.nodes >= 2);
  const auto& shut = why_no_own_world();
  options.own_world = shut.empty();
  if (!shut.empty())
    report_skip("partitions and full disks", shut);
  end_early_when_asked();
  fire test{options};
  const auto wrong = test.run(interrupted);
  // Otherwise nothing was tested.
  CHECK(test.history().count(append_fate::acknowledged) > 100);
  if (!wrong.empty())
    MESSAGE(test.report());
  REQUIRE(wrong == "");
}

}  // namespace

}  // namespace fire_test
