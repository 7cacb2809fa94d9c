// SPDX-License-Identifier: BSD-3-Clause
// What the shell does only where it has threads: timers of the node's alarm clock, and lazy saves that are
// gathered.
#include "actors/memory/memory_journal.hpp"
#include "tests/runtime/node/lone_shell.hpp"

#include <atomic>
#include <condition_variable>

using namespace quorate;
using namespace std::chrono_literals;

namespace shell_threads_test {

namespace {

constexpr std::uint64_t synced = 1'000;  // and above: this save is not lazy

/// Remembers what came in which commit.
struct recording_journal : memory_journal {
  [[nodiscard]] status commit(std::vector<journal_op> ops, bool sync) override {
    const std::lock_guard lock{mutex};
    for (const auto& op : ops)
      seen.push_back(op.value);
    if (sync)
      synced_at.push_back(seen.size());
    ++commits;
    changed.notify_all();
    return std::nullopt;
  }
  bool wait(const std::function<bool()>& done) {
    std::unique_lock lock{mutex};
    return changed.wait_for(lock, 20s, done);
  }

  std::mutex mutex;
  std::condition_variable changed;
  std::vector<std::string> seen;
  std::vector<std::size_t> synced_at;
  std::size_t commits = 0;
};

struct rings {
  std::mutex mutex;
  std::condition_variable changed;
  std::vector<std::pair<std::uint64_t, duration>> list;  ///< tag, and how late after it was due
};

/// Saves what it is told to, and lets timers ring.
class saver {
public:
  using out = outbox<outcomes>;
  using handles = messages<reached>;
  static constexpr role_kind kind = role_kind::replica;

  explicit saver(std::shared_ptr<rings> heard) : heard_(std::move(heard)) {}

  void start(out& o) {
    started_ = o.now();
    for (const auto ms : {30, 10, 20})
      o.set_timer(timer_tag{static_cast<std::uint64_t>(ms)}, std::chrono::milliseconds{ms});
  }
  void on(node_id, const reached& msg, out& o) {
    const auto text = std::to_string(msg.id.value);
    if (msg.id.value >= synced)
      o.save("k" + text, text);
    else
      o.save_lazy("k" + text, text);
  }
  void on(timer_tag tag, out& o) {
    const std::lock_guard lock{heard_->mutex};
    heard_->list.emplace_back(tag.value, o.now() - started_ -
                                             std::chrono::milliseconds{static_cast<std::int64_t>(tag.value)});
    heard_->changed.notify_all();
  }

private:
  std::shared_ptr<rings> heard_;
  time_point started_{};
};

struct saving_shell {
  saving_shell() { shell.start(heard); }
  void tell(std::uint64_t id) { shell.tell(reached{token{id}}); }

  std::shared_ptr<recording_journal> journal = std::make_shared<recording_journal>();
  std::shared_ptr<rings> heard = std::make_shared<rings>();
  quorate::testing::lone_shell<saver> shell{journal};
};

/// Has work for many turns, and goes on at once after each.
class worker {
public:
  using out = outbox<outcomes>;
  using handles = messages<reached>;
  static constexpr role_kind kind = role_kind::replica;
  static constexpr std::size_t turns = 100'000;

  explicit worker(std::shared_ptr<rings> heard) : heard_(std::move(heard)) {}

  void start(out& o) { o.set_timer(timer_tag{1}, duration{0}); }
  void on(node_id, const reached&, out&) { hear(done_); }
  void on(timer_tag, out& o) {
    if (++done_ == 1)
      hear(done_);
    if (done_ < turns)
      o.set_timer(timer_tag{1}, duration{0});
  }

private:
  void hear(std::size_t turn) {
    const std::lock_guard lock{heard_->mutex};
    heard_->list.emplace_back(turn, duration{0});
    heard_->changed.notify_all();
  }
  std::shared_ptr<rings> heard_;
  std::size_t done_ = 0;
};

}  // namespace

TEST_CASE("a message gets its turn where a timer rings again at once") {
  const auto heard = std::make_shared<rings>();
  quorate::testing::lone_shell<worker> shell{std::make_shared<recording_journal>()};
  shell.start(heard);
  const auto wait_for = [&](std::size_t count) {
    std::unique_lock lock{heard->mutex};
    return heard->changed.wait_for(lock, 20s, [&] { return heard->list.size() == count; });
  };
  REQUIRE(wait_for(1));
  shell.tell(reached{token{1}});
  REQUIRE(wait_for(2));
  CHECK(heard->list.back().first < worker::turns);
}

TEST_CASE("a synced save takes every lazy one before it along, in order") {
  saving_shell s;
  std::vector<std::string> told;
  for (std::uint64_t i = 1; i <= 200; ++i) {
    const auto id = i % 50 == 0 ? synced + i : i;
    told.push_back(std::to_string(id));
    s.tell(id);
  }
  REQUIRE(s.journal->wait(
      [&] { return !s.journal->synced_at.empty() && s.journal->seen.size() == told.size(); }));
  const std::lock_guard lock{s.journal->mutex};
  CHECK(s.journal->seen == told);
  CHECK(s.journal->commits < told.size());
  // The sync stands behind the last of them.
  CHECK(s.journal->synced_at.back() == told.size());
}

TEST_CASE("a lazy save comes to the journal also where no sync follows") {
  saving_shell s;
  s.tell(1);
  REQUIRE(s.journal->wait([&] { return s.journal->seen.size() == 1; }));
  CHECK(s.journal->synced_at.empty());
}

TEST_CASE("the alarm clock rings in order and never early") {
  saving_shell s;
  std::unique_lock lock{s.heard->mutex};
  REQUIRE(s.heard->changed.wait_for(lock, 20s, [&] { return s.heard->list.size() == 3; }));
  for (std::size_t i = 0; i < 3; ++i) {
    CHECK(s.heard->list[i].first == 10 * (i + 1));
    CHECK(s.heard->list[i].second >= 0ns);
  }
}

TEST_CASE("an alarm clock that was stopped rings no more") {
  saving_shell s;
  s.shell.environment->alarms->stop();
  s.tell(1);
  s.shell.environment->alarms->wake(s.shell.role, time_point{0});
  // What is lazy has no alarm any more, but a sync takes it along.
  s.tell(synced);
  REQUIRE(s.journal->wait([&] { return !s.journal->synced_at.empty(); }));
  CHECK(s.journal->seen == std::vector<std::string>{"1", "1000"});
}

TEST_CASE("a role that has ended releases the node's stores, although a held message still refers to it") {
  saving_shell s;
  auto& environment = s.shell.environment;
  const role_address not_started{group_id{0}, epoch_id{1}, role_kind::acceptor};
  environment->links->own().hold(not_started, s.shell.role, caf::make_message(start_role{}), 0, time_point{});
  const auto role = caf::actor_cast<caf::actor>(s.shell.role);
  caf::anon_send_exit(role, caf::exit_reason::user_shutdown);
  caf::scoped_actor {
    role->home_system()
    } -> wait_for(role);
  CHECK(environment.use_count() == 1);
}

}  // namespace shell_threads_test
