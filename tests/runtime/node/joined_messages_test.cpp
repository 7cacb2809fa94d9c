// SPDX-License-Identifier: BSD-3-Clause
// On an event loop, proposals that wait in one turn come to the proposer as one: else commands that were once ordered apart stay apart for ever, since their
// clients hear of them apart and ask anew apart.
#include "actors/memory/memory_journal.hpp"
#include "protocols/messages.hpp"
#include "tests/runtime/node/lone_shell.hpp"

#include <caf/execution_unit.hpp>
#include <caf/resumable.hpp>

#include <condition_variable>
#include <deque>
#include <thread>

using namespace quorate;

namespace joined_messages_test {

namespace {

/// A loop that can be held, so that messages gather.
class held_loop final : public caf::execution_unit {
public:
  held_loop() : thread_([this] { run(); }) {}
  ~held_loop() override {
    {
      const std::lock_guard lock{mutex_};
      ending_ = true;
    }
    changed_.notify_all();
    thread_.join();
  }
  void exec_later(caf::resumable* what) override {
    const std::lock_guard lock{mutex_};
    ready_.push_back(what);
    changed_.notify_all();
  }
  void hold(bool held) {
    const std::lock_guard lock{mutex_};
    held_ = held;
    changed_.notify_all();
  }

private:
  void run() {
    std::unique_lock lock{mutex_};
    while (true) {
      changed_.wait(lock, [&] { return ending_ || (!held_ && !ready_.empty()); });
      if (ending_)
        return;
      auto* what = ready_.front();
      ready_.pop_front();
      lock.unlock();
      const auto after = what->resume(this, 64);
      if (after != caf::resumable::resume_later)
        caf::intrusive_ptr_release(what);
      lock.lock();
      if (after == caf::resumable::resume_later)
        ready_.push_back(what);
    }
  }

  std::mutex mutex_;
  std::condition_variable changed_;
  std::deque<caf::resumable*> ready_;
  bool held_ = false;
  bool ending_ = false;
  std::thread thread_;
};

struct heard {
  std::mutex mutex;
  std::condition_variable changed;
  std::vector<std::string> list;
  std::vector<std::string> wait_for(std::size_t count) {
    std::unique_lock lock{mutex};
    changed.wait_for(lock, std::chrono::seconds{10}, [&] { return list.size() >= count; });
    return list;
  }
};

class listener {
public:
  using out = outbox<outcomes>;
  using handles = messages<propose, withdraw_proposal>;
  static constexpr role_kind kind = role_kind::proposer;

  explicit listener(std::shared_ptr<heard> to) : to_(std::move(to)) {}

  void on(node_id, const propose& msg, out&) {
    std::string all;
    for (const auto& c : msg.commands)
      all += std::to_string(c.id.number.value) + " ";
    note(all);
  }
  void on(node_id, const withdraw_proposal&, out&) { note("withdraw"); }

private:
  void note(std::string what) {
    const std::lock_guard lock{to_->mutex};
    to_->list.push_back(std::move(what));
    to_->changed.notify_all();
  }
  std::shared_ptr<heard> to_;
};

propose of(std::uint64_t number) {
  propose out;
  out.commands.emplace_back().id.number = sequence{number};
  return out;
}

}  // namespace

TEST_CASE("proposals that wait for a proposer are one, and nothing overtakes them") {
  held_loop loop;
  const auto told = std::make_shared<heard>();
  quorate::testing::lone_shell<listener> shell{std::make_shared<memory_journal>()};
  shell.environment->loop = &loop;
  shell.start(told);
  shell.tell(of(1));
  CHECK(told->wait_for(1) == std::vector<std::string>{"1 "});
  loop.hold(true);
  for (const auto number : {2U, 3U, 4U})
    shell.tell(of(number));
  shell.tell(withdraw_proposal{});
  shell.tell(of(5));
  shell.tell(of(6));
  loop.hold(false);
  CHECK(told->wait_for(4) == std::vector<std::string>{"1 ", "2 3 4 ", "withdraw", "5 6 "});
}

TEST_CASE("a proposal that is worth a batch takes no others along") {
  held_loop loop;
  const auto told = std::make_shared<heard>();
  quorate::testing::lone_shell<listener> shell{std::make_shared<memory_journal>()};
  shell.environment->loop = &loop;
  shell.start(told);
  loop.hold(true);
  propose many;
  while (!many.full())
    many.join(of(1));
  shell.tell(std::move(many));
  shell.tell(of(2));
  shell.tell(of(3));
  loop.hold(false);
  CHECK(told->wait_for(2).back() == "2 3 ");
}

TEST_CASE("without an event loop a role sees each message by itself") {
  const auto told = std::make_shared<heard>();
  quorate::testing::lone_shell<listener> shell{std::make_shared<memory_journal>()};
  shell.start(told);
  for (const auto number : {1U, 2U, 3U})
    shell.tell(of(number));
  CHECK(told->wait_for(3) == std::vector<std::string>{"1 ", "2 ", "3 "});
}

}  // namespace joined_messages_test

QUORATE_ACTOR_OF(joined_messages_test::listener)
