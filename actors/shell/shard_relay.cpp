// SPDX-License-Identifier: BSD-3-Clause
#include "actors/shell/shard_relay.hpp"

#include "actors/shell/type_ids.hpp"
#include "actors/shell/wire_sizes.hpp"

#include <caf/actor_clock.hpp>
#include <caf/actor_config.hpp>
#include <caf/actor_system.hpp>
#include <caf/make_actor.hpp>
#include <caf/monitorable_actor.hpp>

namespace quorate {

std::optional<origin> relayed_origin(origin sender, const role_address& destination) {
  if (!takes_from(destination, sender.address()))
    return std::nullopt;
  sender.group = destination.group;
  if (lives_in_epoch(destination.role))
    sender.epoch = destination.epoch;
  return sender;
}

class shard_relay::entrance final : public caf::monitorable_actor {
public:
  entrance(caf::actor_config& config, std::weak_ptr<shard_relay> relay, role_kind kind)
      : caf::monitorable_actor(config), relay_(std::move(relay)), kind_(kind) {}

  using caf::monitorable_actor::enqueue;
  bool enqueue(caf::mailbox_element_ptr element, caf::execution_unit* context) override {
    const auto relay = relay_.lock();
    if (relay)
      relay->deliver(kind_, std::move(element), context);
    return relay != nullptr;
  }
  /// Required by `caf::make_actor`.
  void setup_metrics() {}

private:
  std::weak_ptr<shard_relay> relay_;
  role_kind kind_;
};

caf::strong_actor_ptr shard_relay::make_handle(role_kind kind) {
  caf::actor_config config;
  return caf::make_actor<entrance, caf::strong_actor_ptr>(system_.next_actor_id(), system_.node(), &system_,
                                                          config, weak_from_this(), kind);
}

void shard_relay::add(const role_address& role, const caf::strong_actor_ptr& actor) {
  const std::lock_guard lock{mutex_};
  roles_[role] = actor;
  drop_expired();
  for (auto& one : held_)
    if (one.role == role) {
      held_bytes_ -= one.bytes;
      actor->enqueue(std::move(one.element), nullptr);
    }
  std::erase_if(held_, [&](const held_message& one) { return one.role == role; });
}

void shard_relay::remove(const role_address& role) {
  const std::lock_guard lock{mutex_};
  roles_.erase(role);
}

void shard_relay::mute(group_id group, bool muted) {
  const std::lock_guard lock{mutex_};
  if (!muted) {
    muted_.erase(group);
    return;
  }
  muted_.insert(group);
  for (const auto& one : held_)
    held_bytes_ -= one.role.group == group ? one.bytes : 0;
  std::erase_if(held_, [&](const held_message& one) { return one.role.group == group; });
}

void shard_relay::deliver(role_kind kind, caf::mailbox_element_ptr element, caf::execution_unit* context) {
  auto& content = element->content();
  if (content.size() != 2 || !content.match_element<origin>(0))
    return;
  auto from = content.get_as<origin>(0);
  const role_address role{from.group, lives_in_epoch(kind) ? from.epoch : epoch_id{0}, kind};
  if (lives_in_process(from.role))
    from.group = group_id{0};
  if (!lives_in_epoch(from.role))
    from.epoch = epoch_id{0};
  if (from != content.get_as<origin>(0))
    content.get_mutable_as<origin>(0) = from;

  const std::lock_guard lock{mutex_};
  drop_expired();
  const auto muted = muted_.contains(role.group);
  if (const auto found = roles_.find(role); found != roles_.end() && !muted) {
    found->second->enqueue(std::move(element), context);
    return;
  }
  // At once, because a full link would send nothing that makes held messages expire. If the role does get this one, it is
  // acknowledged twice, which only opens the sender's window early.
  const auto bytes = content_wire_size(content);
  links_->received(from.node, bytes);
  if (!muted && held_.size() < held_messages_max && held_bytes_ + bytes <= held_bytes_max) {
    held_bytes_ += bytes;
    held_.push_back({role, std::move(element), bytes, now()});
  }
}

time_point shard_relay::now() const {
  return std::chrono::duration_cast<time_point>(system_.clock().now().time_since_epoch());
}

void shard_relay::drop_expired() {
  for (; !held_.empty() && now() - held_.front().at >= held_for; held_.pop_front())
    held_bytes_ -= held_.front().bytes;
}

}  // namespace quorate
