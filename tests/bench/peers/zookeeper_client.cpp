// SPDX-License-Identifier: BSD-3-Clause
// Puts through ZooKeeper's protocol, in which each key is a child of the root.
// Source: the records of zookeeper.jute, and the constants of ZooDefs.java.
#include "tests/bench/peers/socket_set.hpp"
#include "tests/bench/peers/system_client.hpp"

#include <array>
#include <deque>
#include <stdexcept>
#include <utility>

namespace quorate::bench {

namespace {

/// Builds a record in ZooKeeper's encoding, which is big-endian.
class jute_record {
public:
  jute_record& int32(std::int32_t value) {
    for (unsigned shift = 32; shift > 0; shift -= 8)
      bytes_.push_back(static_cast<char>(static_cast<std::uint32_t>(value) >> (shift - 8)));
    return *this;
  }
  jute_record& zero_int64() { return int32(0).int32(0); }
  jute_record& boolean(bool value) {
    bytes_.push_back(static_cast<char>(value));
    return *this;
  }
  jute_record& buffer(std::string_view value) {
    int32(static_cast<std::int32_t>(value.size())).bytes_.append(value);
    return *this;
  }
  /// Returns the record behind its length.
  [[nodiscard]] std::string framed() const { return jute_record{}.buffer(bytes_).bytes_; }

private:
  std::string bytes_;
};

std::int32_t jute_int32(std::string_view bytes, std::size_t offset) {
  std::uint32_t value = 0;
  for (std::size_t i = 0; i < 4; ++i)
    value = (value << 8U) | static_cast<std::uint8_t>(bytes.at(offset + i));
  return static_cast<std::int32_t>(value);
}

class zookeeper_client final : public system_client {
public:
  explicit zookeeper_client(const client_options& options)
      : options_(options),
        sockets_(options.ports, shared_connections, [this](std::size_t connection, std::string_view input) {
          return parse(connection, input);
        }) {
    // Protocol version, last seen transaction, timeout, session, password.
    jute_record connect;
    connect.int32(0).zero_int64().int32(session_timeout_ms).zero_int64().buffer(std::string(16, '\0'));
    for (std::size_t connection = 0; connection < shared_connections; ++connection) {
      sockets_.send(connection, connect.framed());
      sessions_[connection].pending.push_back({operation::connect});
    }
    for (const auto& session : sessions_)
      while (!session.pending.empty())
        sockets_.poll();
  }

  void write(std::size_t slot, const write_request& request) override {
    auto record = begin(slot, request.creates ? operation::create : operation::set_data, request.key);
    record.buffer(request.value);
    if (request.creates)
      record.int32(1).int32(all_permissions).buffer("world").buffer("anyone").int32(persistent);
    else
      record.int32(any_version);
    sockets_.send(slot % shared_connections, record.framed());
  }

  void read(std::size_t slot, const std::string& key) override {
    const auto connection = slot % shared_connections;
    // A follower may lag behind the writes of other sessions.
    if (!std::exchange(sessions_[connection].has_synced, true))
      sockets_.send(connection, begin(slot, operation::sync, "").framed());
    sockets_.send(connection, begin(slot, operation::get_data, key).boolean(false).framed());
  }

  void poll() override { sockets_.poll(); }

private:
  enum class operation : std::uint8_t { connect = 0, create = 1, get_data = 4, set_data = 5, sync = 9 };
  static constexpr std::int32_t session_timeout_ms = 40'000;
  static constexpr std::int32_t all_permissions = 31;
  static constexpr std::int32_t persistent = 0;
  static constexpr std::int32_t any_version = -1;
  static constexpr std::int32_t no_node = -101;
  /// A reply begins with the request's ID, a transaction's ID and an error code.
  static constexpr std::size_t error_offset = 12;
  static constexpr std::size_t header_bytes = 16;

  struct pending_request {
    operation kind;
    std::size_t slot = 0;
    std::int32_t id = 0;
  };
  struct session_state {
    std::deque<pending_request> pending;  ///< replies come in this order
    bool has_synced = false;
  };

  jute_record begin(std::size_t slot, operation kind, const std::string& key) {
    sessions_[slot % shared_connections].pending.push_back({kind, slot, ++last_id_});
    jute_record record;
    record.int32(last_id_).int32(static_cast<std::int32_t>(kind)).buffer("/" + key);
    return record;
  }

  std::size_t parse(std::size_t connection, std::string_view input) {
    if (input.size() < 4)
      return 0;
    const auto length = static_cast<std::size_t>(jute_int32(input, 0));
    if (input.size() - 4 < length)
      return 0;
    auto& pending = sessions_[connection].pending;
    const auto request = pending.at(0);
    pending.pop_front();
    if (request.kind != operation::connect)
      complete(request, input.substr(4, length));
    return 4 + length;
  }

  void complete(const pending_request& request, std::string_view reply) const {
    if (jute_int32(reply, 0) != request.id)
      throw std::runtime_error{"ZooKeeper has replied out of order"};
    const auto error = jute_int32(reply, error_offset);
    const auto is_read = request.kind == operation::get_data;
    if (error != 0 && (!is_read || error != no_node))
      throw std::runtime_error{"ZooKeeper has replied with the error " + std::to_string(error)};
    std::string_view value;
    if (is_read && error == 0)
      value = reply.substr(header_bytes + 4, static_cast<std::size_t>(jute_int32(reply, header_bytes)));
    if (request.kind != operation::sync)
      options_.on_response(request.slot, value);
  }

  client_options options_;
  socket_set sockets_;
  std::array<session_state, shared_connections> sessions_;
  std::int32_t last_id_ = 0;
};

}  // namespace

std::unique_ptr<system_client> make_zookeeper_client(const client_options& options) {
  return std::make_unique<zookeeper_client>(options);
}

}  // namespace quorate::bench
