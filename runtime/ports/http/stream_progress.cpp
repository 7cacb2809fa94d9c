// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/ports/http/stream_progress.hpp"

#include <algorithm>
#include <deque>
#include <map>
#include <utility>

namespace quorate {

namespace {

/// The rendered texts of large items. A text lives while a stream sends it. The newest ones are kept a little longer, since
/// streams with fast clients finish one after the other.
class rendered_items {
public:
  [[nodiscard]] payload text_of(const feed_row& row, std::string_view item,
                                const std::function<void(std::string&)>& render) {
    auto& known = texts_[{reinterpret_cast<std::uintptr_t>(item.data()), item.size()}];
    auto found = known.lock();
    if (!found) {
      const auto fresh = std::make_shared<rendered>(rendered{row.bytes, {}});
      render(fresh->text);
      fresh->text.shrink_to_fit();
      known = found = fresh;
      keep(found);
    }
    return payload{std::shared_ptr<const std::string>{found, &found->text}};
  }

private:
  static constexpr std::size_t newest_bytes_max = 4u << 20;

  struct rendered {
    payload row;  ///< keeps the item's address from being reused
    std::string text;
    [[nodiscard]] std::size_t bytes() const { return row.size() + text.size(); }
  };

  void keep(std::shared_ptr<const rendered> item) {
    newest_bytes_ += item->bytes();
    newest_.push_back(std::move(item));
    for (; newest_.size() > 2 && newest_bytes_ > newest_bytes_max; newest_.pop_front())
      newest_bytes_ -= newest_.front()->bytes();
    if (texts_.size() > prune_at_) {
      std::erase_if(texts_, [](const auto& entry) { return entry.second.expired(); });
      prune_at_ = 2 * texts_.size();
    }
  }

  std::map<std::pair<std::uintptr_t, std::size_t>, std::weak_ptr<const rendered>> texts_;
  std::size_t prune_at_ = 0;
  std::deque<std::shared_ptr<const rendered>> newest_;
  std::size_t newest_bytes_ = 0;
};

constexpr std::size_t shared_item_bytes_min = 4 * 1024;

}  // namespace

void stream_progress::append(std::string& out, const feed_row& row, std::string_view item,
                             const std::function<void(std::string&)>& render) {
  if (item.size() < shared_item_bytes_min) {
    render(out);
    return;
  }
  static thread_local rendered_items items;
  shared = items.text_of(row, item, render);
}

void stream_progress::drain(std::string& out) {
  const auto text = shared.view();
  const auto bytes = std::min(text.size(), piece_bytes - std::min(out.size(), piece_bytes));
  out += text.substr(0, bytes);
  shared = bytes < text.size() ? shared.slice(text.substr(bytes)) : payload{};
  if (shared.empty())
    out += std::exchange(after_shared, {});
}

}  // namespace quorate
