// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/cut_query.hpp"

#include "actors/bytes.hpp"
#include "runtime/state/snapshot_rows.hpp"

namespace quorate::cuts {

namespace {

/// Every query of a client to a shard begins with a valid scope (shard_scope.hpp), which this is not.
constexpr std::string_view page_query_mark = "\xff\xff\xff\xff\xff.cut";
constexpr std::size_t page_bytes = std::size_t{1} << 20;

void put_counted(std::string& out, std::string_view text) {
  put_little(out, static_cast<std::uint32_t>(text.size()));
  out += text;
}

std::string_view take_counted(byte_reader& in) {
  return in.take(in.little<std::uint32_t>());
}

}  // namespace

client_request page_query::request_for(const shard_row& row) const {
  std::string body{page_query_mark};
  put_little(body, id);
  put_counted(body, from);
  for (const auto& key : keys)
    put_counted(body, key);
  client_request request;
  request.kind = request_kind::read;  // a replica that lags has not taken its view yet
  request.body = payload{std::move(body)};
  request.from_node = row != nullptr;
  request.about_keyspaces = row == nullptr;
  if (row)
    request.shards = {row->keyspace(), shard_selector::scope::shard, row->shard(), {}, row->shards()};
  return request;
}

std::optional<page_query> page_query::of(const query& q, bool in_shard) {
  if (!(in_shard || q.about_keyspaces) || !q.request.view().starts_with(page_query_mark))
    return std::nullopt;
  byte_reader in{q.request.view().substr(page_query_mark.size())};
  page_query out{in.little<std::uint64_t>()};
  out.from = take_counted(in);
  while (in.ok() && !in.at_end())
    out.keys.emplace_back(take_counted(in));
  return in.ok() ? std::optional{std::move(out)} : std::nullopt;
}

std::string page_query::run(const store_view& view) const {
  wire::SnapshotRows rows;
  for (const auto& key : keys)
    if (auto value = view.get(key)) {
      rows.add_keys(key);
      rows.add_values(std::move(*value));
    }
  std::string out;
  put_counted(out, keys.empty() ? read_snapshot_rows(view, from, page_bytes, rows) : "");
  rows.AppendToString(&out);
  return out;
}

page page::of(std::string_view response) {
  byte_reader in{response};
  const auto next = take_counted(in);
  return {next, in.take(in.left())};
}

}  // namespace quorate::cuts
