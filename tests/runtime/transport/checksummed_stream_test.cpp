// SPDX-License-Identifier: BSD-3-Clause
// Checksums on plain connections, over a wire in memory.
#include "runtime/transport/checksummed_stream.hpp"

#include "runtime/transport/frame.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <utility>

using namespace quorate;

namespace checksummed_stream_test {

namespace {

/// Moves at most `step` bytes in a call.
struct memory_wire final : byte_stream {
  [[nodiscard]] transfer read(char* to, std::size_t size) override {
    const auto bytes = incoming.copy(to, std::min(size, step));
    incoming.erase(0, bytes);
    return {bytes > 0 ? transfer::outcome::moved : transfer::outcome::would_block, bytes};
  }
  [[nodiscard]] transfer write(std::span<const iovec> pieces) override {
    const auto bytes = std::min(pieces.front().iov_len, step);
    outgoing.append(static_cast<const char*>(pieces.front().iov_base), bytes);
    return {transfer::outcome::moved, bytes};
  }
  [[nodiscard]] bool finish() override { return true; }
  void abort() override { is_aborted = true; }

  std::string incoming;
  std::string outgoing;
  std::size_t step = SIZE_MAX;
  bool is_aborted = false;
};

struct connection_end {
  explicit connection_end(std::size_t step = SIZE_MAX) { wire->step = step; }

  void write(std::string bytes) {
    for (auto calls = 2 * bytes.size() + 100; !bytes.empty(); --calls) {
      REQUIRE(calls > 0);
      const iovec piece{bytes.data(), bytes.size()};
      bytes.erase(0, stream.write({&piece, 1}).bytes);
    }
  }

  /// Returns all that the stream gives out after these bytes have arrived.
  std::string receive(const std::string& bytes, std::size_t at_once = 64 * 1024) {
    wire->incoming += bytes;
    std::string all;
    std::string buffer(at_once, '\0');
    for (auto more = true; more;) {
      const auto got = stream.read(buffer.data(), buffer.size());
      all.append(buffer, 0, got.bytes);
      more = got.what != transfer::outcome::failed && (got.more || !wire->incoming.empty());
    }
    return all;
  }

  int mismatches = 0;
  std::unique_ptr<memory_wire> owned = std::make_unique<memory_wire>();
  memory_wire* wire = owned.get();
  checksummed_stream stream{std::move(owned), [this] { ++mismatches; }};
};

const std::string greeting =
    head_text({.operation = operation::client_handshake, .payload_bytes = 25}) + std::string(25, 'n');

std::string pattern(std::size_t size) {
  std::string bytes(size, '\0');
  for (std::size_t i = 0; i < size; ++i)
    bytes[i] = static_cast<char>(i * 31 % 251);
  return bytes;
}

/// The wire's bytes of the greeting, and of each later write to an end that has checksums too.
std::vector<std::string> encoded(const std::vector<std::string>& writes, std::size_t step = SIZE_MAX) {
  connection_end sender{step};
  sender.write(greeting);
  std::vector parts{std::exchange(sender.wire->outgoing, {})};
  static_cast<void>(sender.receive(parts.front()));
  for (const auto& bytes : writes) {
    sender.write(bytes);
    parts.push_back(std::exchange(sender.wire->outgoing, {}));
  }
  return parts;
}

}  // namespace

TEST_CASE("checksummed bytes arrive unchanged however reads and writes are cut") {
  const auto message = pattern(150'000);
  for (const std::size_t step : {std::size_t{7}, std::size_t{5'000}, SIZE_MAX})
    for (const std::size_t at_once : {32U, 4'097U, 65'536U}) {
      CAPTURE(step);
      CAPTURE(at_once);
      const auto parts = encoded({"x", message}, step);
      connection_end receiver{step};
      CHECK((receiver.receive(parts[0] + parts[1] + parts[2], at_once) == parts[0] + "x" + message));
      CHECK(receiver.mismatches == 0);
    }
}

TEST_CASE("no flipped bit of a checksummed stream gets through") {
  const std::vector<std::string> writes{"balance=1000", pattern(checksummed_stream::record_bytes_max), "x"};
  const auto parts = encoded(writes);
  std::string wire;
  for (const auto& part : parts)
    wire += part;
  // What may be given out if the flip is in the current part.
  std::string intact;
  std::size_t begin = 0;
  for (std::size_t part = 0; part < parts.size(); begin += parts[part++].size()) {
    for (auto bit = 8 * begin; bit < 8 * (begin + parts[part].size()); ++bit) {
      auto damaged = wire;
      damaged[bit / 8] = static_cast<char>(damaged[bit / 8] ^ 1 << bit % 8);
      // A handshake whose size has grown ends in later bytes.
      damaged.append(handshake_bytes_max, 'z');
      connection_end receiver;
      const auto given = receiver.receive(damaged);
      CAPTURE(bit);
      if (const auto head = read_frame_head(damaged.substr(0, frame_head_bytes));
          head.payload_bytes > handshake_bytes_max) {
        REQUIRE(fault_of(head, frame_place::first_of_dialler));
        continue;
      }
      REQUIRE(intact.starts_with(given));
      REQUIRE(receiver.mismatches == 1);
      REQUIRE(receiver.wire->is_aborted);
    }
    intact += part == 0 ? parts[0] : writes[part - 1];
  }
}

TEST_CASE("a flipped bit in a record is found without any later byte") {
  const auto parts = encoded({"balance=1000"});
  for (std::size_t bit = 0; bit < 8 * parts[1].size(); ++bit) {
    auto damaged = parts[1];
    damaged[bit / 8] = static_cast<char>(damaged[bit / 8] ^ 1 << bit % 8);
    connection_end receiver;
    CAPTURE(bit);
    CHECK(receiver.receive(parts[0] + damaged) == parts[0]);
    CHECK(receiver.mismatches == 1);
  }
}

TEST_CASE("a lost, repeated or moved record is a mismatch") {
  const auto parts = encoded({"a", "b"});
  for (const auto& records : {parts[2], parts[1] + parts[1], parts[2] + parts[1]}) {
    connection_end receiver;
    CHECK(receiver.receive(parts[0] + records) == parts[0]);
    CHECK(receiver.mismatches == 1);
  }
}

TEST_CASE("an end without checksums gets and sends plain frames") {
  connection_end end;
  end.write(greeting);
  CHECK(end.receive(greeting + "from an old node") == greeting + "from an old node");
  end.write("to an old node");
  CHECK(end.wire->outgoing.replace(1, 2, 2, '\0') == greeting + "to an old node");
  CHECK(end.mismatches == 0);
}

TEST_CASE("both ends close if one has missed the other's offer of checksums") {
  const auto heartbeat = head_text({.operation = operation::heartbeat});
  const auto parts = encoded({heartbeat});
  CHECK(fault_of(read_frame_head(parts[1].substr(0, frame_head_bytes)), frame_place::later));
  connection_end receiver;
  CHECK(receiver.receive(parts[0] + heartbeat) == parts[0]);
  CHECK(receiver.mismatches == 1);
}

TEST_CASE("nothing follows the first frame until the other end's is known") {
  connection_end end;
  auto bytes = greeting + "early";
  const iovec both{bytes.data(), bytes.size()};
  CHECK(end.stream.write({&both, 1}).bytes == greeting.size());
  const iovec rest{bytes.data() + greeting.size(), bytes.size() - greeting.size()};
  CHECK(end.stream.write({&rest, 1}).what == transfer::outcome::would_block);
}

TEST_CASE("only plain streams get checksums") {
  auto other = std::make_unique<memory_wire>();
  const auto* same = other.get();
  CHECK((with_checksums(std::move(other), [] {}).get() == same));
  const auto wrapped = with_checksums(std::make_unique<plain_stream>(-1), [] {});
  CHECK((dynamic_cast<const checksummed_stream*>(wrapped.get()) != nullptr));
}

}  // namespace checksummed_stream_test
