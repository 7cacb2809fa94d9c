// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/node/shell/peer_intake.hpp"

#include "actors/shell/wire_sizes.hpp"
#include "runtime/base/files/process_limits.hpp"
#include "runtime/messages/shell/type_ids.hpp"

#include <caf/actor_system.hpp>
#include <caf/make_actor.hpp>
#include <caf/monitorable_actor.hpp>

#include <algorithm>

namespace quorate {

/// Has no mailbox, so it also works while its role's thread waits for the disk.
class peer_intake::entrance final : public caf::monitorable_actor {
public:
  entrance(caf::actor_config& config, std::weak_ptr<peer_intake> intake, role_address at,
           caf::strong_actor_ptr role)
      : caf::monitorable_actor(config), intake_(std::move(intake)), at_(at), role_(std::move(role)) {}

  using caf::monitorable_actor::enqueue;
  bool enqueue(caf::mailbox_element_ptr element, caf::execution_unit* context) override {
    const auto intake = intake_.lock();
    const auto& content = element->content();
    if (!intake || content.empty() || !content.match_element<origin>(0))
      return false;
    const auto bytes = content_wire_size(content);
    const auto is_snapshot = content.match_elements<origin, with_payload<sync::wire::SnapshotPart>>();
    if (!intake->admit(at_, bytes, is_snapshot)) {
      intake->links_->received(content.get_as<origin>(0).node, bytes);
      return true;
    }
    return role_->enqueue(std::move(element), context);
  }
  /// Required by `caf::make_actor`.
  void setup_metrics() {}

private:
  std::weak_ptr<peer_intake> intake_;
  role_address at_;
  caf::strong_actor_ptr role_;
};

peer_intake::peer_intake(const shell_environment& environment, store& state)
    : links_(environment.links), log_(environment.log), state_(state),
      backlog_bytes_max_(std::clamp<std::uint64_t>(own_limits().memory_bytes / 16, 4U << 20, 48U << 20)) {}

caf::strong_actor_ptr peer_intake::guard(const role_address& at, const caf::strong_actor_ptr& handle) {
  if (!journal_backlog::covers(at.role))
    return handle;
  auto& system = *handle->home_system;
  caf::actor_config config;
  auto made = caf::make_actor<entrance, caf::strong_actor_ptr>(system.next_actor_id(), system.node(), &system,
                                                               config, weak_from_this(), at, handle);
  // CAF keeps a published actor until it ends.
  handle->get()->attach_functor([weak = made->address()](const caf::error& why) {
    if (const auto strong = caf::actor_cast<caf::strong_actor_ptr>(weak))
      dynamic_cast<entrance&>(*strong->get()).cleanup(caf::error{why}, nullptr);
  });
  return made;
}

bool peer_intake::admit(const role_address& to, std::size_t bytes, bool is_snapshot) {
  const std::lock_guard lock{mutex_};
  if (to.group == group_id{0} && lives_in_epoch(to.role) && pause_.keeps_from_protocol(bytes))
    return false;
  if (backlog_.admit(bytes)) {
    // Staging a snapshot has its own check for space.
    if (to.group == group_id{0} && !is_snapshot)
      update_pause(log_pause::admitted{bytes});
    return true;
  }
  if (const auto now = std::chrono::steady_clock::now(); now >= next_warning_) {
    next_warning_ = now + std::chrono::minutes{1};
    log_(severity::warning, "journal",
         "the disk does not keep up: dropping replication messages until it does");
  }
  return false;
}

sync::intake peer_intake::of(group_id group) const {
  const std::lock_guard lock{mutex_};
  // Entries that wait for the replica are not in the journal's backlog. The other half is for the protocol's messages.
  return {backlog_.is_full(), group == group_id{0} ? pause_.snapshot_bytes_max() : std::nullopt,
          backlog_.limit() / 2};
}

void peer_intake::committing(bool has_ended, bool is_last) {
  const std::lock_guard lock{mutex_};
  if (has_ended)
    backlog_.commit_ends(is_last);
  else
    backlog_.commit_begins(is_last);
}

void peer_intake::measure(const disk_measured& disk) {
  const auto is_full = disk.level >= disk_level::full;
  on(is_full ? std::optional{disk_backed::of(state_)->space()} : std::nullopt, !disk.store_bytes.empty());
  // The backlog is still written after a pause has begun, to the journal and to the store.
  const auto fitting = is_full ? disk.free_bytes / 8 + limits::batch_bytes_max : UINT64_MAX;
  const std::lock_guard lock{mutex_};
  backlog_.set_limit(std::min(backlog_bytes_max_, fitting));
}

void peer_intake::report_pause() const {
  if (pause_.paused())
    log_(severity::warning, "disk",
         "pausing replication outside keyspaces: the disk is far below its reserve "
         "(cluster.limits.disk-reserve); free space, or delete data and compact the history");
  else
    log_(severity::info, "disk", "resuming replication outside keyspaces");
}

}  // namespace quorate
