// SPDX-License-Identifier: BSD-3-Clause
// Uses the key-value store from Asio coroutines, through the shared client library.
// It finds the cluster as the quorate command does: QUORATE_ENDPOINTS and QUORATE_IDENTITY.

#include <quorate/client.hpp>

#include <boost/asio/co_spawn.hpp>
#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/use_awaitable.hpp>

#include <iostream>

namespace {

namespace asio = boost::asio;
namespace msg = quorate::kvs::msg;

/// Calls `start` with a callback for the client, and returns the value that it receives. Throws if the request fails.
template <class Value, class Start>
asio::awaitable<Value> response_to(Start start) {
  using answer = quorate::kv::answer<Value>;
  const auto initiate = [&start](auto handler) {
    // The guard keeps io_context::run from returning, and the pointer makes the callback copyable.
    auto work = asio::make_work_guard(asio::get_associated_executor(handler));
    auto resume = std::make_shared<decltype(handler)>(std::move(handler));
    start([work, resume](answer received) mutable {
      // This is the client's thread, which the coroutine must not occupy.
      asio::post(work.get_executor(), [resume, received = std::move(received)] { (*resume)(received); });
      work.reset();
    });
  };
  auto result = co_await asio::async_initiate<const asio::use_awaitable_t<>, void(answer)>(
      initiate, asio::use_awaitable);
  co_return std::move(result.value());
}

asio::awaitable<void> write_and_read(quorate::kv& store, std::string key) {
  msg::Command command;
  command.mutable_put()->set_key(key);
  command.mutable_put()->set_value("hello");
  co_await response_to<msg::Answer>([&](const auto& done) { store.execute(command, done); });

  msg::Range range;
  range.set_key(key);
  const auto found =
      co_await response_to<msg::RangeAnswer>([&](const auto& done) { store.read(range, done); });
  for (const auto& entry : found.entries())
    std::cout << entry.key() << " = " << entry.value() << '\n';
}

}  // namespace

int main() try {
  // Declared first, because closing the client runs the remaining callbacks.
  asio::io_context loop;
  quorate::client connection{quorate::client_options::from()};
  quorate::kv store{connection};
  for (auto i = 0; i < 20; ++i)
    asio::co_spawn(loop, write_and_read(store, "asio/" + std::to_string(i)),
                   [](const std::exception_ptr& error) {
                     if (error)
                       std::rethrow_exception(error);
                   });
  loop.run();
} catch (const std::exception& error) {
  std::cerr << "asio: " << error.what() << '\n';
  return 1;
}
