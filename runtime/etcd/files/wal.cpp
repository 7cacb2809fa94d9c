// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/etcd/files/wal.hpp"

#include "actors/bytes.hpp"
#include "runtime/encoding/protobuf_wire.hpp"

#include <algorithm>
#include <array>

namespace quorate::etcd_files {

namespace {

std::uint64_t unsigned_in(std::string_view message, std::uint32_t field) {
  return static_cast<std::uint64_t>(encoding::number_in(message, field));
}

/// Notes a change of a lease. Returns whether the request may change keys, users or members.
/// Source: InternalRaftRequest in etcd's raft_internal.proto. A bare v2 request has its method in field 2.
bool read_request(std::string_view request, wal_summary& out) {
  enum request_field : std::uint32_t {
    v2 = 2,
    compaction = 7,
    grant = 8,
    revoke = 9,
    alarm = 10,
    checkpoint = 11,
    login = 1012
  };
  constexpr std::array harmless{v2, compaction, grant, revoke, alarm, checkpoint, login};
  for (encoding::field_reader in{request}; in.next();) {
    if (in.field() == grant || in.field() == revoke)
      out.later_leases[unsigned_in(in.bytes(), in.field() == grant ? 2 : 1)] = in.field() == grant;
    if (std::ranges::count(harmless, request_field{in.field()}) > 0)
      return false;
  }
  return !request.empty();
}

void read_entry(std::string_view entry, wal_summary& out) {
  enum entry_field : std::uint32_t { entry_type = 1, entry_index = 3, entry_data = 4 };
  enum change_field : std::uint32_t { change_type = 2, change_node = 3, change_context = 4 };
  constexpr std::uint64_t changes_members = 1;
  constexpr std::uint64_t adds_member = 0;
  constexpr std::size_t first_members_max = 256;
  const auto index = unsigned_in(entry, entry_index);
  const auto data = encoding::bytes_in(entry, entry_data);
  // A new leader begins with an empty entry.
  out.last_request = data.empty() ? std::min(out.last_request, index - 1) : index;
  const auto writes = index <= out.applied || unsigned_in(entry, entry_type) != 0 || read_request(data, out);
  out.last_write = writes ? index : std::min(out.last_write, index - 1);
  if (index == out.first_members.size() + 1 && index <= first_members_max &&
      unsigned_in(entry, entry_type) == changes_members && unsigned_in(data, change_type) == adds_member)
    out.first_members.emplace(unsigned_in(data, change_node), encoding::bytes_in(data, change_context));
}

}  // namespace

// A frame is 8 bytes, a record and its padding. The low 56 bits are the record's size, and the next three the padding's.
// Zeros follow the last frame.
void wal_summary::read(const byte_source& segment) {
  enum record_field : std::uint32_t { record_type = 1, record_data = 3 };
  enum metadata_field : std::uint32_t { metadata_member = 1, metadata_cluster = 2 };
  constexpr std::uint64_t holds_metadata = 1;
  constexpr std::uint64_t holds_entry = 2;
  constexpr std::uint64_t record_bytes_max = 64U << 20;
  for (std::uint64_t at = 0; at + sizeof at <= segment.size();) {
    const auto frame = byte_reader{segment.read(at, sizeof at)}.little<std::uint64_t>();
    const auto bytes = frame << 8 >> 8;
    if (frame == 0)
      break;
    if (bytes > record_bytes_max)
      throw bad_file{"the file is damaged at byte " + std::to_string(at)};
    const auto record = segment.read(at + sizeof frame, bytes);
    at += sizeof frame + bytes + (frame >> 56 & 7);
    const auto data = encoding::bytes_in(record, record_data);
    if (const auto type = unsigned_in(record, record_type); type == holds_entry) {
      read_entry(data, *this);
    } else if (type == holds_metadata) {
      member_id = unsigned_in(data, metadata_member);
      cluster_id = unsigned_in(data, metadata_cluster);
    }
  }
}

}  // namespace quorate::etcd_files
