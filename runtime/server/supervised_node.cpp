// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/server/supervised_node.hpp"

#include "runtime/transport/logger_release.hpp"

#include <utility>

namespace quorate {

supervised_node::supervised_node(running_node_setup setup, std::shared_ptr<node_logger> log,
                                 duration join_timeout, events on, module_factory modules)
    : setup_(std::move(setup)), log_(std::move(log)), join_timeout_(join_timeout), on_(std::move(on)),
      modules_(modules) {}

supervised_node::~supervised_node() {
  stop();
}

void supervised_node::stop() {
  {
    const std::lock_guard lock{mutex_};
    stopping_ = true;
  }
  changed_.notify_all();
  if (thread_.get_id() == std::this_thread::get_id())
    thread_.detach();
  else if (thread_.joinable())
    thread_.join();
  retire();
}

status supervised_node::start() {
  if (auto failed = launch())
    return failed;
  thread_ = std::thread{&supervised_node::supervise, this};
  return std::nullopt;
}

bool supervised_node::with_node(const std::function<void(running_node&)>& use) const {
  const std::lock_guard lock{node_mutex_};
  if (node_)
    use(*node_);
  return node_ != nullptr;
}

std::optional<std::string> supervised_node::fatal_error() const {
  const std::lock_guard lock{mutex_};
  return fatal_error_;
}

node_hooks supervised_node::hooks() {
  const auto record = [this](std::optional<std::string> reports::*field) {
    return [this, field](const std::string& why) {
      const std::lock_guard lock{mutex_};
      // Later reports are consequences of the first.
      if (!reports_.fatal && !reports_.damage)
        reports_.*field = why;
      changed_.notify_all();
    };
  };
  return {.log = log_,
          .fatal = record(&reports::fatal),
          .damaged = record(&reports::damage),
          .repairing = [this] { futile_restarts_ = 0; },
          .restart =
              [this] {
                const std::lock_guard lock{mutex_};
                reports_.restart = true;
                changed_.notify_all();
              },
          .wait =
              [this, began = std::chrono::steady_clock::now()](duration time) {
                std::unique_lock lock{mutex_};
                // A restore asks without waiting, and may take longer than a join.
                return (time == duration{0} || std::chrono::steady_clock::now() - began < join_timeout_) &&
                       !changed_.wait_for(lock, time, [this] { return stopping_; });
              }};
}

status supervised_node::launch() {
  const logger_release release;  // `on_.started` may spawn actors
  for (;;) {
    auto node = std::make_unique<running_node>(setup_, hooks(), modules_);
    auto failed = node->start();
    setup_.verify_state = false;
    setup_.restore_if_empty = true;
    if (const auto fence = failed ? std::string{} : node->fence(); !fence.empty())
      failed = failure{errc::corrupt, fence};
    if (!failed) {
      on_.started(*node);
      const std::lock_guard lock{node_mutex_};
      node_ = std::move(node);
      return std::nullopt;
    }
    node.reset();
    if (auto reported = check_reports())
      return reported;
    if (!setup_.verify_state)
      return failed;
  }
}

void supervised_node::retire() {
  std::unique_lock lock{node_mutex_};
  const auto node = std::move(node_);
  lock.unlock();
  if (node)
    on_.stopping();
}

status supervised_node::check_reports() {
  std::unique_lock lock{mutex_};
  const auto reported = std::exchange(reports_, {});
  lock.unlock();
  if (reported.fatal)
    return failure{errc::io_failed, *reported.fatal};
  if (!reported.damage)
    return std::nullopt;
  if (futile_restarts_++ >= futile_restarts_max)
    return failure{errc::corrupt, *reported.damage + "; check the disk"};
  log_->write(severity::warning, "storage", *reported.damage + "; restarting to verify the state's files");
  setup_.verify_state = true;
  return std::nullopt;
}

void supervised_node::supervise() {
  status failed;
  while (!failed) {
    {
      std::unique_lock lock{mutex_};
      changed_.wait(lock,
                    [this] { return stopping_ || reports_.fatal || reports_.damage || reports_.restart; });
      if (stopping_)
        return;
    }
    if (const auto reason = node_->restart_reason(); !reason.empty() && node_->fence().empty())
      log_->write(severity::info, "node", reason);
    retire();
    try {
      failed = check_reports();
      if (!failed)
        failed = launch();
    } catch (const std::exception& error) {
      failed = failure{errc::io_failed, std::string{"the node cannot restart: "} + error.what()};
    }
  }
  {
    const std::lock_guard lock{mutex_};
    if (stopping_)
      return;
    fatal_error_ = failed->message;
  }
  log_->write(severity::error, "node", "stopped: " + failed->message);
  // Last, and on a copy: the call may destroy this object.
  const auto report = std::move(on_.failed);
  report(failed->message);
}

}  // namespace quorate
