// SPDX-License-Identifier: BSD-3-Clause
#define DOCTEST_CONFIG_IMPLEMENT_WITH_MAIN
#include "checkout.hpp"

#include <doctest/doctest.h>
#include <quorate/test_cluster.hpp>

using namespace store;
using namespace std::chrono_literals;

TEST_CASE("each order ends once, and stock and money are conserved, while nodes crash") {
  for (std::uint64_t seed = 1; seed <= 3; ++seed) {
    CAPTURE(seed);
    std::set<std::string> mailed;
    quorate::test_cluster cluster{{.seed = seed}, actors()};
    const auto orders = cluster.workflow<checkout>("checkout");
    const auto stock = cluster.actor<amounts>("stock");
    const auto payments = cluster.actor<amounts>("payments");
    const auto mailer = cluster.system().spawn([&]() -> caf::behavior {
      return {[&](const SendMail& mail, const quorate::event_info&) { mailed.insert(mail.order); },
              [](const quorate::subscription_ended&) {}};
    });
    cluster.serve_tasks<checkout, SendMail>("checkout", "mailer", mailer);
    REQUIRE(cluster.call(stock, Add{"lamp", 4}));
    REQUIRE(cluster.call(payments, Add{"ada", 50}));

    for (auto i = 0; i < 5; ++i) {
      REQUIRE(cluster.call(orders, Place{"o" + std::to_string(i), "ada", "lamp", 30}));
      cluster.crash(i % 3 + 1);
      cluster.run_until_idle();
      cluster.restart(i % 3 + 1);
    }
    REQUIRE(cluster.call(orders, Pay{"o0"}));
    CHECK(cluster.call(orders, quorate::await_run{"o0"}) == "paid");
    REQUIRE(cluster.call(orders, Pay{"o1"}));
    REQUIRE(cluster.call(orders, quorate::cancel_run{"o2"}));
    cluster.skip(24h);

    CHECK(cluster.call(orders, quorate::await_run{"o1"}) == "declined");
    CHECK(cluster.call(orders, quorate::await_run{"o2"}) == "cancelled");
    CHECK(cluster.call(orders, quorate::await_run{"o3"}) == "expired");
    CHECK(cluster.call(orders, quorate::await_run{"o4"}) == "sold out");
    CHECK(cluster.call(stock, Add{"lamp", 0}) == 3);
    CHECK(cluster.call(payments, Add{"ada", 0}) == 20);
    CHECK(mailed == std::set<std::string>{"o0"});
    CHECK(cluster.dead_letters().empty());
  }
}
