// SPDX-License-Identifier: BSD-3-Clause
// One role as an actor, with threads around it.
#pragma once

#include "actors/shell/journal_actor.hpp"
#include "actors/shell/spawn_role.hpp"
#include "runtime/embed/local_cluster.hpp"

#include <caf/actor_system.hpp>
#include <caf/actor_system_config.hpp>
#include <caf/scoped_actor.hpp>
#include <caf/send.hpp>
#include <doctest/doctest.h>

#include <memory>
#include <utility>
#include <vector>

namespace quorate::testing {

/// Its parts may be changed until `start`.
template <class R>
class lone_shell {
public:
  static constexpr node_id self{1};

  explicit lone_shell(const std::shared_ptr<journal>& saved) {
    quorate::initialize();
    config_.set("caf.scheduler.max-threads", 1);
    system_ = std::make_unique<caf::actor_system>(config_);
    environment->links = std::make_shared<links>(self, std::vector{self}, 0);
    environment->log = [](severity, std::string_view, const std::string&) {};
    environment->fatal = [](const std::string& message) { FAIL(message); };
    environment->journal = spawn_journal(*system_, {saved, environment->fatal});
    environment->rows = spawn_row_reader(*system_, {saved, environment->fatal});
    environment->alarms = std::make_shared<alarm_thread>();
  }
  ~lone_shell() {
    environment->alarms->stop();
    for (const auto& actor : {role, caf::actor_cast<caf::strong_actor_ptr>(environment->journal),
                              caf::actor_cast<caf::strong_actor_ptr>(environment->rows)})
      caf::anon_send_exit(caf::actor_cast<caf::actor>(actor), caf::exit_reason::user_shutdown);
    caf::scoped_actor waiter{*system_};
    waiter->wait_for(caf::actor_cast<caf::actor>(role));
  }
  lone_shell(const lone_shell&) = delete;
  lone_shell& operator=(const lone_shell&) = delete;

  template <class... Args>
  void start(Args&&... args) {
    std::unique_ptr<any_role> made = std::make_unique<role_host<R>>(std::forward<Args>(args)...);
    const auto& spawner = *made->spawner();
    const role_identity identity{{group_id{0}, epoch_id{0}, R::kind}, own_, {}};
    role = spawner.spawn(std::move(made), *system_, environment, identity);
    caf::anon_send(caf::actor_cast<caf::actor>(role), start_role{});
  }
  template <class M>
  void tell(M message) {
    caf::anon_send(caf::actor_cast<caf::actor>(role), own_, std::move(message));
  }

  std::shared_ptr<shell_environment> environment = std::make_shared<shell_environment>();
  caf::strong_actor_ptr role;

private:
  origin own_{1, group_id{0}, epoch_id{0}, self, disk_id{1}, boot_id{1}};
  caf::actor_system_config config_;
  std::unique_ptr<caf::actor_system> system_;
};

}  // namespace quorate::testing
