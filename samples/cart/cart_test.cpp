// SPDX-License-Identifier: BSD-3-Clause
// Tests the shopping cart in simulated time.
#define DOCTEST_CONFIG_IMPLEMENT_WITH_MAIN
#include "cart.hpp"

#include <doctest/doctest.h>
#include <quorate/test_cluster.hpp>

using namespace shopping;
using namespace std::chrono_literals;

TEST_CASE("a repeated click adds its item once, across a crash and a restart of the run") {
  quorate::test_cluster cluster{{.seed = 7}, quorate::make_workflow<shopping_cart>("cart")};
  const auto carts = cluster.workflow<shopping_cart>("cart");
  const auto click = [&](int number) {
    const auto cart = cluster.call(
        carts, AddItem{"ada", "lamp"},
        {.idempotency_key = "click-" + std::to_string(number), .start = quorate::start_with(Cart{"ada"})});
    REQUIRE(cart);
    return cart->items.at("lamp");
  };
  CHECK(click(1) == 1);
  cluster.crash(1);
  for (auto number = 1; number <= signals_per_restart + 1; ++number)
    CHECK(click(number) == number);
  CHECK(click(1) == 1);
  CHECK(!cluster.call(carts, AddItem{"ada", "desk", -1}));

  const auto shown = cluster.call(carts, quorate::show_run{"ada"});
  REQUIRE(shown);
  CHECK(shown->status_value<Cart>().value().items ==
        decltype(Cart::items){{"lamp", signals_per_restart + 1}});
  cluster.skip(idle_time_max + 1s);
  CHECK(cluster.call(carts, quorate::await_run{"ada"}) == "abandoned");
}

TEST_CASE("after its deadline, a payment ends as the payment service reports") {
  std::string token;
  quorate::test_cluster cluster{{.seed = 7}, quorate::make_workflow<shopping_cart>("cart")};
  const auto carts = cluster.workflow<shopping_cart>("cart");
  const auto worker = cluster.system().spawn([&]() -> caf::behavior {
    return {[&](const Charge&, const quorate::event_info& info) -> caf::result<std::string> {
              token = info.token;
              return quorate::defer_task();
            },
            [](const quorate::subscription_ended&) {}};
  });
  cluster.serve_tasks<shopping_cart, Charge, std::string>("cart", "payments", worker);
  REQUIRE(cluster.call(carts, AddItem{"ada", "lamp"}, {.start = quorate::start_with(Cart{"ada"})}));

  const auto receipt = cluster.request(carts, CheckOut{"ada"});
  REQUIRE(cluster.run_until([&] { return !token.empty(); }));
  cluster.run_for(payment_time_max + 1s);
  const auto status = cluster.call(carts, quorate::task_heartbeat{token});
  REQUIRE(status);
  CHECK(status->cancelled);

  SUBCASE("it has taken the money") {
    REQUIRE(cluster.call(carts, quorate::complete_task{token, std::string{"receipt 1"}}));
    CHECK(receipt.get() == "receipt 1");
    CHECK(cluster.call(carts, quorate::await_run{"ada"}) == "paid");
  }
  SUBCASE("it has stopped") {
    REQUIRE(cluster.call(carts, quorate::fail_task{token, "stopped"}));
    const auto response = receipt.get();
    REQUIRE(!response);
    CHECK(quorate::error_message(response.error()) == "the payment took too long");
    CHECK(cluster.call(carts, AddItem{"ada", "desk"}));
  }
  SUBCASE("it never reports") {
    cluster.skip(report_time_max);
    CHECK(!receipt.get());
    CHECK(cluster.call(carts, AddItem{"ada", "desk"}));
  }
}
