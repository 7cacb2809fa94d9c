// SPDX-License-Identifier: BSD-3-Clause
// The pool, the singleton and the replicated actor that the tests of pools use.
#pragma once

#include <quorate/test_cluster.hpp>

#include <caf/stateful_actor.hpp>

#include <map>
#include <memory>
#include <string>
#include <vector>

namespace pools_test {

/// Responds after this time. With `how`, it fails instead.
struct Work {
  std::int64_t id = 0;
  std::int64_t ms = 0;
  std::string how = {};
  QUORATE_FIELDS(Work, id, ms, how)
};
/// Like Work, but idempotent and with a key.
struct Lookup {
  std::string key;
  std::int64_t ms = 0;
  QUORATE_FIELDS(Lookup, key, ms)
};
struct Done {
  std::string node;
  std::uint32_t index = 0;
  std::uint64_t token = 0;
  std::string text = {};
  QUORATE_FIELDS(Done, node, index, token, text)
};
struct Bill {
  std::string account;
  std::int64_t day = 0;
  QUORATE_FIELDS(Bill, account, day)
};
struct Billed {
  std::string account;
  std::int64_t day = 0;
  std::uint64_t token = 0;
  QUORATE_FIELDS(Billed, account, day, token)
};
struct LastDay {
  std::string account;
  QUORATE_FIELDS(LastDay, account)
};

}  // namespace pools_test

QUORATE_MESSAGES(pools_test::Work, pools_test::Lookup, pools_test::Done, pools_test::Bill, pools_test::Billed,
                 pools_test::LastDay)

namespace pools_test {

using namespace quorate;
using namespace std::chrono_literals;

struct ledger {
  static constexpr bool in_every_keyspace = true;
  static std::string key(const Billed& m) { return m.account; }
  static std::string key(const Bill& m) { return m.account; }
  static std::string key(const LastDay& m) { return m.account; }
  void on(const Billed& m, quorate::state& state) const {
    state.fence("worker", m.token);
    state.entity().value<std::int64_t>("day").put(m.day);
    state.publish(Bill{m.account, m.day});
  }
  void on(const Bill& m, quorate::state& state) const {
    state.entity().value<std::int64_t>("day").put(m.day);
  }
  std::int64_t on(const LastDay&, const quorate::state& state) const {
    return state.entity().value<std::int64_t>("day").get_or(0);
  }
};

struct worker {
  using handle =
      caf::typed_actor<caf::result<Done>(Work), caf::result<Done>(Lookup), caf::result<void>(Bill)>;
  using idempotent = messages<Lookup>;
  static std::string key(const Lookup& m) { return m.key; }
};

/// What the instances have done. It outlives the cluster.
struct work_log {
  std::vector<std::int64_t> ids;  ///< of Work, in the order of execution
  std::map<std::string, int> lookups;
  std::vector<instance_context> instances;
  std::map<std::string, std::int64_t> slowdown;  ///< by node
  std::string broken_node;                       ///< its instances throw when they start
  std::string failing_node;                      ///< its handlers of Work return an error at once
};

inline auto worker_function(const std::shared_ptr<work_log>& log) {
  return
      [log](worker::handle::pointer self, const instance_context& context) -> worker::handle::behavior_type {
        if (context.node() == log->broken_node)
          throw std::runtime_error{"no GPU"};
        log->instances.push_back(context);
        const auto respond = [=](std::int64_t ms, std::string text) {
          auto promise = self->make_response_promise<Done>();
          const Done done{context.node(), context.index(), context.token(), std::move(text)};
          self->run_delayed(std::chrono::milliseconds{ms * (1 + log->slowdown[context.node()])},
                            [promise, done]() mutable { promise.deliver(done); });
          return promise;
        };
        return {[=](const Work& m) -> caf::result<Done> {
                  log->ids.push_back(m.id);
                  if (m.how == "throw")
                    throw std::runtime_error{"out of paper"};
                  if (m.how == "reject")
                    return reject_call("not today");
                  if (m.how == "error" || context.node() == log->failing_node)
                    return caf::sec::invalid_argument;
                  if (m.how == "relay") {
                    auto promise = self->make_response_promise<Done>();
                    self->run_delayed(std::chrono::milliseconds{m.ms}, [=]() mutable {
                      promise.delegate(context.cluster().pool<worker>("helpers"), Work{m.id});
                    });
                    return promise;
                  }
                  if (m.how == "quit")
                    self->quit();
                  return respond(m.ms, m.how == "huge" ? std::string(2'000'000, 'x') : context.user());
                },
                [=](const Lookup& m) -> caf::result<Done> {
                  ++log->lookups[m.key];
                  return respond(m.ms, {});
                },
                [=](const Bill& m) {
                  return self->delegate(context.cluster().actor<ledger>("ledger"),
                                        Billed{m.account, m.day, context.token()});
                }};
      };
}

inline auto ledger_actor() {
  return replicate<ledger, Bill, Billed, LastDay>("ledger");
}

template <class T>
T value_of(const caf::expected<T>& result) {
  if (!result)
    throw std::runtime_error{caf::to_string(result.error())};
  return *result;
}

/// Returns "ok", or the error's class and cause.
template <class T>
std::string outcome_of(const caf::expected<T>& result) {
  return result ? "ok" : to_string(classify(result.error())) + " " + error_cause(result.error());
}

inline int number_of(const std::string& node) {
  return std::stoi(node.substr(1));
}

}  // namespace pools_test
