// SPDX-License-Identifier: BSD-3-Clause
// Decides which peers a node in etcd mode accepts.
#pragma once

#include "actors/messages.pb.h"
#include "runtime/etcd/mode/bootstrap.pb.h"
#include "runtime/spec/cluster_spec.hpp"

#include <functional>
#include <map>
#include <mutex>
#include <set>

namespace quorate {

/// etcd's certificates name hosts, not nodes, and their CA often signs for clients too. So a peer needs a certificate for a
/// host of the member that it claims to be, or of the invitation or the later epoch that it presents. Thread-safe.
class peer_gate {
public:
  struct visitor {
    std::string name;
    disk_id disk;
    std::string principal;  ///< empty without TLS
    std::string join_url;   ///< empty unless it asks to join
    /// Its address in an epoch that this node lacks, and cannot learn from a majority. Usually empty.
    std::string later_address = {};
  };

  /// `propose` submits a change without waiting for it. It may be called again for the same one.
  peer_gate(const cluster_spec& spec, const etcd_mode::Bootstrap& plan,
            std::function<void(const wire::Change&)> propose);

  /// Takes the newest record. Hosts of earlier ones stay valid, so that a member can learn of its move or removal.
  void update(const wire::Epoch& record);
  /// Returns why the visitor is refused, or an empty string. Begins the admission of an invited node.
  [[nodiscard]] std::string check(const visitor& peer);
  /// Whether a node with certificates uses TLS for this attempt to dial a member. An https URL always gets it.
  [[nodiscard]] bool dials_with_tls(const std::string& name, std::uint64_t attempt, bool listens_with_tls);
  /// Whether two serialized wire::History are of different histories. Such a peer is refused before it can fence this
  /// node, because with etcd it is harmless to try --force-new-cluster on a copy of a directory.
  [[nodiscard]] static bool have_forked(const std::string& ours, const std::string& theirs);
  /// `propose` is not called afterwards.
  void close();

private:
  [[nodiscard]] std::string check_invitation(const visitor& peer) const;

  std::function<void(const wire::Change&)> propose_;
  std::mutex mutex_;
  wire::Epoch record_;
  std::map<std::string, std::set<std::string>> hosts_;  ///< by the member's name
  std::map<std::string, std::string> urls_;             ///< the first peer URL of each current member
};

}  // namespace quorate
