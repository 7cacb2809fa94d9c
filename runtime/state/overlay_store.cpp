// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/state/overlay_store.hpp"

namespace quorate {

status overlay_store::write(const store_batch& changes, log_index /*index*/) {
  // A view freezes the layer that it refers to.
  if (top_.use_count() > 1)
    top_ = std::make_shared<layer>(view());
  for (const auto& op : changes.ops()) {
    if (op.what == store_batch::op::kind::put)
      top_->rows.put(op.key, op.value);
    else if (op.what == store_batch::op::kind::erase)
      top_->rows.erase(op.key);
    else if (op.key < op.value)
      top_->rows.erase_range(op.key, op.value);
  }
  return std::nullopt;
}

}  // namespace quorate
