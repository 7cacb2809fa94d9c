// SPDX-License-Identifier: BSD-3-Clause
// etcd's database as a format of backups.
#include "etcd/node/etcd_export.hpp"
#include "etcd/node/etcd_import.hpp"
#include "etcd/node/etcd_module.hpp"

namespace quorate::etcd {

namespace {

class database_format final : public backup_format {
public:
  [[nodiscard]] bool recognizes(const std::string& file) const override { return is_etcd_database(file); }

  [[nodiscard]] status restore(const restore_request& request) const override {
    return restore_etcd_backup(request.storage,
                               {request.file, request.spec, true, request.may_continue, request.progress},
                               request.log, request.confirm, request.origin);
  }

  [[nodiscard]] std::function<bool(std::string&)> begin_backup(const node_storage& storage,
                                                               std::string_view machine,
                                                               wire::SnapshotHead& head) const override {
    constexpr long running_max = 4;
    if (ticket_.use_count() > running_max)
      return {};
    return begin_etcd_backup(storage, machine, ticket_, head);
  }

private:
  const std::shared_ptr<void> ticket_ = std::make_shared<char>();  ///< each running backup has a copy
};

}  // namespace

std::shared_ptr<const backup_format> make_backup_format() {
  return std::make_shared<database_format>();
}

}  // namespace quorate::etcd
