// SPDX-License-Identifier: BSD-3-Clause
// The checkout sample with mistakes, for checkout_mistakes_test.py. An order's name selects one. With FEE set, this is a release
// that takes a fee for each payment.
#include "actors/sanitized.hpp"
#include "quorate/process.hpp"
#include "samples/checkout/checkout.hpp"

#include <csignal>
#include <cstdlib>
#include <thread>

namespace {

struct payments_with_fee : store::amounts {
  std::int64_t on(const store::Add& add, quorate::state& state) const {
    if (add.amount >= 0 || fee == 0)
      return amounts::on(add, state);
    state.send<amounts>("payments", store::Add{"fees", fee});
    return amounts::on({add.name, add.amount - fee}, state);
  }

  std::int64_t fee = 0;
};

struct careless_checkout : store::checkout {
  std::string run(const store::Place& place, quorate::flow& flow) const {
    // A fault before the first step would only fail the start.
    flow.sleep(std::chrono::milliseconds{1});
    // A node with a sanitizer leaves SIGSEGV to it, and so takes a second crash to name the call.
    if (place.order.starts_with("null"))
      static_cast<void>(std::raise(quorate::sanitized ? SIGABRT : SIGSEGV));
    while (place.order.starts_with("loop"))
      std::this_thread::sleep_for(std::chrono::milliseconds{10});
    if (place.order.starts_with("clock"))
      flow.send<store::amounts>(
          "stock",
          store::Add{"time", std::chrono::steady_clock::now().time_since_epoch().count() % 1'000'000'007});
    return checkout::run(place, flow);
  }
};

}  // namespace

int main(int argc, char** argv) {
  quorate::begin_process();
  const auto fee = std::getenv("FEE") != nullptr ? 1 : 0;
  return quorate::run_process(
      argc, argv,
      {.actors = {quorate::make_workflow<careless_checkout>("checkout"),
                  quorate::replicate<store::amounts, store::Add>("stock"),
                  quorate::replicate<payments_with_fee, store::Add>("payments", {{}, fee})}});
}
