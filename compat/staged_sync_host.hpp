// SPDX-License-Identifier: BSD-3-Clause
// Makes role_host wrap a sync strategy of the first release in staged_sync.
#pragma once

#include "compat/implicit_spawner.hpp"
#include "compat/staged_sync.hpp"
#include "sync/shell/type_ids.hpp"

namespace quorate {

template <role_class R>
requires sync::first_release_strategy<R>
class role_host<R> final : public any_role {
public:
  template <class... Args>
  explicit role_host(Args&&... args) : inner_(std::make_unique<inner_host>(std::forward<Args>(args)...)) {}

  [[nodiscard]] std::span<const role_kind> kinds() const override { return inner_->kinds(); }
  void recover(const journal_view& saved) override { inner_->recover(saved); }
  void start() override { inner_->start(); }
  [[nodiscard]] bool on(node_id from, const box& message) override { return inner_->on(from, message); }
  void adopt(const epoch_view& newest) override { inner_->adopt(newest); }
  void on_timer(timer_tag tag) override { inner_->on_timer(tag); }
  void on_rows(journal_rows rows) override { inner_->on_rows(std::move(rows)); }
  void verify() const override { inner_->verify(); }
  [[nodiscard]] effects& out() override { return inner_->out(); }

  [[nodiscard]] const role_spawner* spawner() const override {
    static const unwrapping_spawner spawner;
    return &spawner;
  }

  [[nodiscard]] R& role() { return inner_->role().role(); }

private:
  using inner_host = role_host<sync::staged_sync<R>>;

  class unwrapping_spawner final : public role_spawner {
  public:
    [[nodiscard]] caf::strong_actor_ptr spawn(std::unique_ptr<any_role> role, caf::actor_system& system,
                                              std::shared_ptr<shell_environment> environment,
                                              const role_identity& identity) const override {
      auto inner = std::move(static_cast<role_host&>(*role).inner_);
      const auto* spawner = inner->spawner();
      return spawner->spawn(std::move(inner), system, std::move(environment), identity);
    }
  };

  std::unique_ptr<inner_host> inner_;
};

}  // namespace quorate
