// SPDX-License-Identifier: BSD-3-Clause
// Puts a role class behind `any_role`.
#pragma once

#include "actors/role.hpp"

#include <utility>

namespace quorate {

/// How a role of class R becomes an actor. Defined in actors/shell/spawn_role.hpp, which brings CAF along: one file per
/// role includes that, names the role in QUORATE_ACTOR_OF, and all others do without.
template <role_class R>
[[nodiscard]] const role_spawner& spawner_of();

template <role_class R>
class role_host final : public any_role {
public:
  template <class... Args>
  explicit role_host(Args&&... args) : role_(std::forward<Args>(args)...) {}

  [[nodiscard]] std::span<const role_kind> kinds() const override {
    static constexpr auto all = kinds_of<R>();
    return all;
  }
  void recover(const journal_view& saved) override {
    if constexpr (requires { role_.recover(saved); })
      role_.recover(saved);
  }
  void start() override {
    if constexpr (requires { role_.start(out_); })
      role_.start(out_);
  }
  [[nodiscard]] bool on(node_id from, const box& message) override {
    return dispatch(from, message, static_cast<typename R::handles*>(nullptr));
  }
  void adopt(const epoch_view& newest) override {
    if constexpr (requires { role_.adopt(newest, out_); })
      role_.adopt(newest, out_);
  }
  void on_timer(timer_tag tag) override {
    if constexpr (requires { role_.on(tag, out_); })
      role_.on(tag, out_);
  }
  void on_rows(journal_rows rows) override {
    if constexpr (requires { role_.on(std::move(rows), out_); })
      role_.on(std::move(rows), out_);
  }
  void verify() const override {
    if constexpr (requires { role_.verify(); })
      role_.verify();
  }
  [[nodiscard]] effects& out() override { return out_; }

  [[nodiscard]] const role_spawner* spawner() const override { return &spawner_of<R>(); }

  [[nodiscard]] R& role() { return role_; }
  [[nodiscard]] typename R::out& typed_out() { return out_; }

private:
  template <class... Ms>
  bool dispatch(node_id from, const box& message, messages<Ms...>*) {
    return (handle<Ms>(from, message) || ...);
  }
  template <class M>
  bool handle(node_id from, const box& message) {
    static_assert(serves<R>(destination_of<M>), "this message is for another role");
    const auto* m = message.get<M>();
    if (!m)
      return false;
    role_.on(from, *m, out_);
    return true;
  }

  R role_;
  typename R::out out_;
};

}  // namespace quorate
