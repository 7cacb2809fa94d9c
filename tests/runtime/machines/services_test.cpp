// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/machines/services.hpp"

#include "actors/memory/memory_store.hpp"
#include "runtime/machines/append_log.hpp"
#include "runtime/machines/append_log_format.hpp"
#include "runtime/machines/kv/key_value.hpp"
#include "runtime/machines/kv/requests.hpp"
#include "runtime/machines/machines.hpp"
#include "tests/harness/workloads/direct_state.hpp"

#include <doctest/doctest.h>

#include <array>

namespace quorate::testing::services_test {

namespace {

services log_and_map() {
  services::list list;
  list.emplace(append_log_service, std::make_unique<append_log>());
  list.emplace(key_value_service, std::make_unique<key_value>());
  return services{std::move(list)};
}

std::string to(service_id id, const std::string& body) {
  return std::string{to_service(id, body).view()};
}

}  // namespace

TEST_CASE("services execute what is for them, in one batch, and share no row") {
  auto both = log_and_map();
  memory_store rows;
  const std::array<direct_command, 6> commands{{{"k", to(0, "1")},
                                                {"k", to(1, kvs::put("k", "v"))},
                                                {"k", to(9, "1")},
                                                {"k", ""},
                                                {"k", to(0, "2")},
                                                {"k", to(1, kvs::put("k", "w"))}}};
  const auto answers = apply_directly(both, rows, log_index{0}, commands);
  REQUIRE(answers.size() == 6);
  CHECK(decode_index(answers[0].body) == 0);
  CHECK(decode_index(answers[4].body) == 1);
  CHECK(kvs::revision_in(answers[1].body) == 2);
  CHECK(kvs::revision_in(answers[5].body) == 3);
  CHECK(answers[2].code == errc::invalid_command);
  CHECK(answers[2].body == "This cluster has no service 9.");
  CHECK(answers[3].code == errc::invalid_command);
  const auto page = both.query(to(0, encode(log_query{})), rows);
  CHECK(decode_log_page(page.body)->entries.size() == 2);
  CHECK(kvs::value_in(both.query(to(1, kvs::get("k")), rows).body)->value == "w");
  CHECK(both.query("", rows).code == errc::invalid_command);
  // Their events stand apart, each behind its number.
  std::size_t events = 0;
  for (const auto& e : both.events())
    rows.scan(e.prefix, e.prefix + "\xff", [&](auto, auto) { return ++events > 0; });
  CHECK(both.events().size() == 2);
  CHECK(events == 2);
}

TEST_CASE("a program's own service has a number and a name of its own") {
  const auto row = [](service_id id, std::string name) {
    return service_row{id, std::move(name), [] { return std::make_unique<append_log>(); }};
  };
  CHECK(add_service(row(7, "low"))->message.find("start at 64") != std::string::npos);
  CHECK(add_service(row(64, "append_log")));
  CHECK(founded_machine("services") == "services");
  CHECK(!add_service(row(64, "second_log")));
  CHECK(add_service(row(64, "third_log")));
  // Who lacks it does not know the cluster's machine, and says so.
  CHECK(founded_machine("services") == "services +64 second_log");
  CHECK(find_machine("services +64 second_log") != nullptr);
  CHECK(founded_machine("append_log") == "append_log");
}

}  // namespace quorate::testing::services_test
