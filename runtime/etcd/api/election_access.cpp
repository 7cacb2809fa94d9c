// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/etcd/api/election_access.hpp"

#include "runtime/etcd/api/lasting_identity.hpp"

#include <utility>

namespace quorate::etcd {

namespace {

constexpr std::chrono::seconds access_monitor_interval{1};

}  // namespace

access_monitor::access_monitor(context& node, principal& who, std::vector<access_need> needs,
                               std::function<void(const error&)> on_lost)
    : node_(node), who_(who), needs_(std::move(needs)), on_lost_(std::move(on_lost)) {
  schedule();
}

std::optional<error> access_monitor::denial() {
  if (node_.access().has_expired(who_))
    return errors::invalid_token;
  const auto rules = node_.access().rules();
  if (!rules || !rules->judged())
    return std::nullopt;
  if (who_.name.empty())
    return errors::no_user;
  if (!keeps_identity(*rules, who_))
    return who_.token != 0 ? errors::invalid_token : errors::forbidden;
  if (rules->refuse(who_, needs_))
    return errors::forbidden;
  return std::nullopt;
}

void access_monitor::schedule() {
  timer_ = node_.server().after(access_monitor_interval, [this] {
    if (const auto why = denial())
      std::exchange(on_lost_, nullptr)(*why);
    else
      schedule();
  });
}

}  // namespace quorate::etcd
