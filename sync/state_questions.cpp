// SPDX-License-Identifier: BSD-3-Clause
#include "sync/state_questions.hpp"

#include "actors/bytes.hpp"
#include "actors/ensure.hpp"

#include <algorithm>
#include <utility>

namespace quorate::sync {

leaf_sizes leaf_sizes::of(const role_limits& memory) {
  leaf_sizes out;
  out.rows = memory.of("sync.leaf_rows", out.rows);
  out.leaves = memory.of("sync.leaves_max", out.leaves);
  return out;
}

// --- on the wire ---------------------------------------------------------------------------------

void put_row(std::string& out, std::string_view key, std::string_view value) {
  put_little(out, static_cast<std::uint32_t>(key.size()));
  put_little(out, static_cast<std::uint32_t>(value.size()));
  out += key;
  out += value;
}

std::optional<state_row> take_row(std::string_view& bytes) {
  byte_reader in{bytes};
  const std::size_t key = in.little<std::uint32_t>();
  const std::size_t value = in.little<std::uint32_t>();
  state_row row{std::string{in.take(key)}, std::string{in.take(value)}};
  if (!in.ok())
    return std::nullopt;
  bytes.remove_prefix(bytes.size() - in.left());
  return row;
}

std::string encode(const leaf_list& list) {
  std::string out;
  out.push_back(list.to_the_end ? 1 : 0);
  std::string_view before;
  for (const auto& l : list.leaves) {
    // Neighbouring keys mostly begin alike.
    constexpr std::size_t shared_max = UINT16_MAX;
    const auto same = std::mismatch(before.begin(), before.end(), l.last.begin(), l.last.end()).first;
    const auto shared = std::min<std::size_t>(static_cast<std::size_t>(same - before.begin()), shared_max);
    put_little(out, static_cast<std::uint16_t>(shared));
    put_little(out, static_cast<std::uint32_t>(l.last.size() - shared));
    out.append(l.last, shared);
    put_little(out, l.hash);
    before = l.last;
  }
  return out;
}

std::optional<leaf_list> decode_leaves(std::string_view bytes) {
  byte_reader in{bytes};
  leaf_list list;
  list.to_the_end = in.little<std::uint8_t>() != 0;
  std::string before;
  while (in.ok() && !in.at_end()) {
    const std::size_t shared = in.little<std::uint16_t>();
    const std::size_t own = in.little<std::uint32_t>();
    if (shared > before.size())
      return std::nullopt;
    leaf l{before.substr(0, shared)};
    l.last += in.take(own);
    l.hash = in.little<std::uint64_t>();
    // Ranges ascend: whoever works through them would not come to an end otherwise.
    if (!in.ok() || (!list.leaves.empty() && l.last <= before))
      return std::nullopt;
    before = l.last;
    list.leaves.push_back(std::move(l));
  }
  return in.ok() && (list.to_the_end || !list.leaves.empty()) ? std::optional{std::move(list)} : std::nullopt;
}

std::string encode(const std::vector<leaf_prints>& prints) {
  std::string out;
  for (const auto& p : prints) {
    put_little(out, p.place);
    put_little(out, static_cast<std::uint32_t>(p.rows.size()));
    for (const auto hash : p.rows)
      put_little(out, hash);
  }
  return out;
}

std::optional<std::vector<leaf_prints>> decode_prints(std::string_view bytes) {
  byte_reader in{bytes};
  std::vector<leaf_prints> out;
  while (in.ok() && !in.at_end()) {
    leaf_prints p;
    p.place = in.little<std::uint16_t>();
    const std::size_t count = in.little<std::uint32_t>();
    if (count > in.left() / 8 || (!out.empty() && out.back().place >= p.place))
      return std::nullopt;
    for (std::size_t i = 0; i < count; ++i)
      p.rows.push_back(in.little<std::uint64_t>());
    out.push_back(std::move(p));
  }
  return in.ok() ? std::optional{std::move(out)} : std::nullopt;
}

std::string encode(const std::vector<leaf_difference>& list) {
  std::string out;
  for (const auto& d : list) {
    put_little(out, d.place);
    put_little(out, static_cast<std::uint32_t>(d.right.size()));
    std::string bits((d.right.size() + 7) / 8, '\0');
    for (std::size_t i = 0; i < d.right.size(); ++i)
      if (d.right[i])
        bits[i / 8] = static_cast<char>(bits[i / 8] | (1 << (i % 8)));
    out += bits;
    put_little(out, static_cast<std::uint32_t>(d.rows.size()));
    for (const auto& r : d.rows)
      put_row(out, r.key, r.value);
  }
  return out;
}

std::optional<std::vector<leaf_difference>> decode_differences(std::string_view bytes) {
  std::vector<leaf_difference> out;
  while (!bytes.empty()) {
    byte_reader in{bytes};
    leaf_difference d;
    d.place = in.little<std::uint16_t>();
    const std::size_t prints = in.little<std::uint32_t>();
    const auto bits = in.take((prints + 7) / 8);
    const auto rows = in.little<std::uint32_t>();
    if (!in.ok())
      return std::nullopt;
    for (std::size_t i = 0; i < prints; ++i)
      d.right.push_back((static_cast<unsigned char>(bits[i / 8]) >> (i % 8) & 1) != 0);
    bytes.remove_prefix(bytes.size() - in.left());
    for (std::uint32_t i = 0; i < rows; ++i) {
      auto row = take_row(bytes);
      if (!row)
        return std::nullopt;
      d.rows.push_back(std::move(*row));
    }
    out.push_back(std::move(d));
  }
  return out;
}

// --- answers -------------------------------------------------------------------------------------

bool state_answers::ask(state_question question) {
  asked_ = std::move(question);
  scan_ = {};
  ready_.clear();
  taken_ = 0;
  digest_ = 0;
  if (asked_.what == state_question::kind::files) {
    whole_ = !files_;  // the empty answer makes the asker turn to rows
    if (files_)
      files_->begin(asked_.prints);
    return true;
  }
  files_.reset();  // they would keep disk space in use
  auto valid = asked_.what == state_question::kind::rows || asked_.what == state_question::kind::leaves;
  if (asked_.what == state_question::kind::differences)
    if (auto prints = decode_prints(asked_.prints)) {
      scan_.asked = std::move(*prints);
      valid = true;
    }
  whole_ = !valid;
  return valid;
}

bool state_answers::read(std::size_t bytes) {
  if (whole_)
    return false;
  ready_.erase(0, std::exchange(taken_, 0));
  if (asked_.what == state_question::kind::files) {
    whole_ = !files_->read(ready_, bytes);
    return !whole_;
  }
  std::size_t seen = 0;
  std::optional<std::string> next_key;
  view_->scan(asked_.from, {}, [&](std::string_view key, std::string_view value) {
    if (!add_row(key, value))
      return false;
    seen += key.size() + value.size();
    if (seen >= bytes)
      next_key = key_after(key);
    return !next_key;
  });
  if (next_key) {
    asked_.from = std::move(*next_key);
    return true;
  }
  whole_ = true;
  if (asked_.what != state_question::kind::rows) {
    ready_ = asked_.what == state_question::kind::leaves ? encode(scan_.list) : encode(scan_.differences);
    digest_ = digest_of(ready_);
    scan_ = {};
  }
  return false;
}

state_answers::part state_answers::take(std::size_t bytes_max) {
  part out;
  const auto size = std::min(ready_.size() - taken_, bytes_max);
  out.bytes = ready_.substr(taken_, size);
  taken_ += size;
  out.last = whole_ && taken_ == ready_.size();
  out.digest = out.last ? digest_ : 0;
  return out;
}

state_answers::part state_answers::next(std::size_t bytes_max) {
  // Some parts at once: each look into the view seeks its place anew.
  constexpr std::size_t ahead = 4;
  while (!has_part(bytes_max))
    read(ahead * bytes_max);
  return take(bytes_max);
}

bool state_answers::add_row(std::string_view key, std::string_view value) {
  if (asked_.what == state_question::kind::leaves)
    return add_to_leaves(key, value);
  if (asked_.what == state_question::kind::differences)
    return add_to_differences(key, value);
  put_row(ready_, key, value);
  digest_ += hash_of_row(key, value);
  return true;
}

bool state_answers::add_to_leaves(std::string_view key, std::string_view value) {
  auto& leaves = scan_.list.leaves;
  if (scan_.rows % sizes_.rows == 0) {
    if (leaves.size() == sizes_.leaves || scan_.bytes >= sizes_.bytes ||
        (scan_.shortened && !leaves.empty())) {
      scan_.list.to_the_end = false;
      return false;
    }
    leaves.emplace_back();
  }
  leaves.back().hash += hash_of_row(key, value);
  leaves.back().last = key;
  ++scan_.rows;
  scan_.bytes += key.size() + value.size();
  return true;
}

bool state_answers::add_to_differences(std::string_view key, std::string_view value) {
  const auto place = scan_.rows / sizes_.rows;
  const auto begins_leaf = scan_.rows++ % sizes_.rows == 0;
  while (scan_.wanted < scan_.asked.size() && scan_.asked[scan_.wanted].place < place)
    ++scan_.wanted;
  if (scan_.wanted == scan_.asked.size())
    return false;
  const auto& wanted = scan_.asked[scan_.wanted];
  if (wanted.place != place)
    return true;
  if (begins_leaf) {
    scan_.prints.clear();
    for (std::size_t i = 0; i < wanted.rows.size(); ++i)
      scan_.prints.emplace(wanted.rows[i], i);
    scan_.differences.push_back({wanted.place, std::vector<bool>(wanted.rows.size()), {}});
  }
  auto& difference = scan_.differences.back();
  if (const auto found = scan_.prints.find(hash_of_row(key, value)); found != scan_.prints.end())
    difference.right[found->second] = true;
  else
    difference.rows.push_back({std::string{key}, std::string{value}});
  return true;
}

bool state_hash::go_on(std::size_t bytes) {
  std::size_t seen = 0;
  auto more = false;
  std::string last;
  view_->scan(from_, {}, [&](std::string_view key, std::string_view value) {
    more = seen >= bytes;
    if (more)
      return false;
    sum_ += hash_of_row(key, value);
    seen += key.size() + value.size() + 16;
    last = key;
    return true;
  });
  if (more)
    from_ = key_after(last);
  seen_ += seen;
  return !more;
}

}  // namespace quorate::sync
