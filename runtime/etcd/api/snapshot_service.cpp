// SPDX-License-Identifier: BSD-3-Clause
// Maintenance.Snapshot: sends a backup in the form that etcd's clients check.
#include "runtime/base/files/sha256.hpp"
#include "runtime/etcd/api/services.hpp"
#include "runtime/etcd/api/wire.hpp"

#include <algorithm>

namespace quorate::etcd {

namespace {

/// Sends the backup file, zeros up to a multiple of 512 bytes, and the SHA-256 of both.
class snapshot_stream : public std::enable_shared_from_this<snapshot_stream> {
public:
  snapshot_stream(context& node, grpc_call_ptr call, std::function<bool(std::string&)> pieces,
                  std::int64_t revision)
      : node_(node), call_(std::move(call)), pieces_(std::move(pieces)), revision_(revision) {}

  /// Sends one piece per turn, so that other calls are served in between.
  void schedule() {
    if (!std::exchange(scheduled_, true))
      node_.server().post([self = shared_from_this()] { self->send_next(); });
  }

private:
  static constexpr std::size_t block_bytes = 512;
  static constexpr std::size_t blob_bytes_max = 1U << 20;
  static constexpr std::chrono::milliseconds poll_interval{5};

  void send_next() {
    scheduled_ = false;
    if (call_->ended() || !call_->writable())
      return;
    std::string piece;
    auto more = false;
    try {
      more = pieces_(piece);
    } catch (const std::runtime_error& why) {
      return fail(*call_, own_error(grpc_code::internal, why.what()));
    }
    if (more && piece.empty()) {
      poll_ = node_.server().after(poll_interval, [this] { schedule(); });
      return;
    }
    if (!more)
      piece.append((block_bytes - (sent_ + piece.size()) % block_bytes) % block_bytes, '\0');
    digest_.add(piece);
    for (std::size_t at = 0; at < piece.size(); at += blob_bytes_max)
      send_blob(std::string_view{piece}.substr(at, blob_bytes_max));
    if (more)
      return schedule();
    send_blob(digest_.finish());
    call_->finish();
  }

  void send_blob(std::string_view blob) {
    std::string message;
    if (sent_ == 0)
      node_.append_header(message, revision_);
    append_bytes(message, 3, blob);
    call_->send(message);
    sent_ += blob.size();
  }

  context& node_;
  grpc_call_ptr call_;
  std::function<bool(std::string&)> pieces_;
  std::int64_t revision_;
  sha256 digest_;
  std::size_t sent_ = 0;
  bool scheduled_ = false;
  grpc_timer poll_;
};

void begin_snapshot(context& node, const grpc_call_ptr& call, bool current) {
  if (call->ended())
    return;
  // A cluster that is restored from a diverged state would keep the damage.
  if (const auto& health = node.refresh_cluster().health; !health.ok && health.why == errc::state_differs)
    return fail(*call, errors::corrupt);
  wire::SnapshotHead head;
  head.set_current(current);
  if (const auto view = node.data().shards())
    for (const auto& [name, keyspace] : view->map->keyspaces())
      head.add_omitted_keyspaces(name);
  auto pieces = node.admin().backup(head);
  if (!pieces)
    return fail(*call, errors::not_executed);
  if (node.options().is_etcd_mode)
    pieces = node.admin().etcd_backup(head);
  if (!pieces)
    return fail(*call, errors::too_many_requests);
  const auto stream = std::make_shared<snapshot_stream>(node, call, std::move(pieces),
                                                        static_cast<std::int64_t>(head.revision()));
  call->set_handlers({.on_writable = [stream] { stream->schedule(); }});
  stream->schedule();
}

}  // namespace

void serve_snapshot(const rpc& in) {
  in.node.admit(in.call, {.right = required_right::backup, .audited = audit_class::always},
                [&node = in.node, call = in.call](const principal&) {
                  // As in etcd, a node without a majority sends its own state. The file records that.
                  node.catch_up(node.options().request_timeout, [&node, call](const client_reply& reply) {
                    begin_snapshot(node, call, reply.code == errc::ok);
                  });
                });
}

}  // namespace quorate::etcd
