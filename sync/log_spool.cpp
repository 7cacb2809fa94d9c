// SPDX-License-Identifier: BSD-3-Clause
#include "sync/log_spool.hpp"

#include "actors/bytes.hpp"
#include "actors/ensure.hpp"
#include "sync/early_chunks.hpp"

#include <algorithm>

namespace quorate::sync {

namespace {

constexpr std::string_view spool_prefix = "s";  ///< + the index after the chunk, big-endian
constexpr std::string_view spool_end = "t";
/// Keeps the spool's tokens and batch IDs apart from those of transfers and proposers.
constexpr std::uint64_t spool_bit = std::uint64_t{1} << 63;
constexpr std::uint32_t spool_credits = 4;
constexpr std::uint32_t spool_backoffs_max = 4;

std::string spool_key(log_index after) {
  return std::string{spool_prefix} + ordered_key(after.value);
}

}  // namespace

void log_spool::recover(const journal_view& saved) {
  saved.scan(spool_prefix, spool_end, [this](journal_row&&) {
    has_rows_ = true;
    return false;
  });
}

void log_spool::begin(log_index first, node_id source, effects& o) {
  if (first < first_ || first > next_) {
    discard(o);
    next_ = first;
  }
  first_ = first;
  id_ = token{spool_bit | (boot_.value << 24) | (++serial_ & 0xffffff)};
  source_ = source;
  waiting_since_.reset();
  silences_ = 0;
}

void log_spool::discard(effects& o) {
  if (std::exchange(has_rows_, false))
    o.erase(std::string{spool_prefix}, std::string{spool_end});
  first_ = next_ = {};
  read_ = {};
  bytes_ = 0;
  source_.reset();
  early_.clear();
}

void log_spool::poll(std::size_t chunk_bytes, duration patience, strategy_out& o) {
  ENSURE(fetches(), "the log spool has no source to ask");
  if (waiting_since_) {
    // Each request makes a slow source read again.
    if (o.now() - *waiting_since_ < patience * (1 << std::min(silences_, spool_backoffs_max)))
      return;
    ++silences_;
  }
  waiting_since_ = o.now();
  chunk_bytes_ = chunk_bytes;
  wire::Pull msg;
  msg.set_token(id_.value);
  msg.set_from(next_.value);
  msg.set_credits(spool_credits);
  msg.set_bytes(chunk_bytes);
  msg.set_beside(true);
  o.send(*source_, std::move(msg));
}

void log_spool::take(node_id from, const chunk& msg, bool wants_more, strategy_out& o) {
  if (msg.head.heads().empty())
    return;
  hold(early_, msg.head.from(), msg, spool_credits);
  wire::Credit credit;
  while (const auto next = take_early(early_, next_.value)) {
    save(*next, o);
    silences_ = 0;
    credit.set_chunks(credit.chunks() + 1);
    waiting_since_ = wants_more && next_.value < next->head.end() ? std::optional{o.now()} : std::nullopt;
  }
  if (credit.chunks() == 0 || !waiting_since_)
    return;
  credit.set_token(id_.value);
  credit.set_bytes(chunk_bytes_);
  o.send(from, std::move(credit));
}

void log_spool::save(const chunk& msg, effects& o) {
  next_ = log_index{next_.value + static_cast<std::uint64_t>(msg.head.heads_size())};
  // The journal keeps values in memory and batches on disk, so the whole chunk poses as a batch.
  const auto head = msg.head.SerializeAsString();
  std::string bytes;
  put_little(bytes, static_cast<std::uint32_t>(head.size()));
  bytes.append(head).append(msg.body.view());
  bytes_ += bytes.size();
  has_rows_ = true;
  o.save_lazy(spool_key(next_), {},
              batch_ref{{self_, boot_, spool_bit | ++serial_}, payload{std::move(bytes)}});
}

void log_spool::nothing_newer(node_id from) {
  if (from == source_)
    waiting_since_.reset();
}

void log_spool::truncated_at(node_id from) {
  if (from == source_)
    source_.reset();
  waiting_since_.reset();
}

void log_spool::read(log_index from, std::size_t bytes_max, effects& o) {
  ENSURE(has(from), "the log spool is read at an index that it does not have");
  first_ = from;
  read_ = token{++serial_};
  o.erase(std::string{spool_prefix}, spool_key(from.next()));
  o.read(read_, spool_key(from.next()), std::string{spool_end}, bytes_max);
}

std::optional<std::vector<log_spool::chunk>> log_spool::chunks_in(const journal_rows& rows) const {
  if (rows.id != read_)
    return std::nullopt;
  std::vector<chunk> chunks;
  for (const auto& row : rows.rows) {
    if (!row.batch)
      break;
    const auto bytes = row.batch->body.view();
    byte_reader in{bytes};
    const auto head = in.take(in.little<std::uint32_t>());
    chunk one;
    if (!in.ok() || !one.head.ParseFromArray(head.data(), static_cast<int>(head.size())))
      break;
    one.body = row.batch->body.slice(bytes.substr(bytes.size() - in.left()));
    chunks.push_back(std::move(one));
  }
  return chunks;
}

}  // namespace quorate::sync
