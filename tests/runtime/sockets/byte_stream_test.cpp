// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/base/sockets/byte_stream.hpp"

#include <doctest/doctest.h>

#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <string>
#include <utility>

using namespace quorate;
namespace byte_stream_test {

using outcome = transfer::outcome;

namespace {

/// Two ends of a connection, blocking: the streams must not wait all the same.
struct pair_of_sockets {
  pair_of_sockets() { REQUIRE(::socketpair(AF_UNIX, SOCK_STREAM, 0, ends.data()) == 0); }
  ~pair_of_sockets() {
    for (const auto end : ends)
      if (end >= 0)
        ::close(end);
  }
  void close_other() { ::close(std::exchange(ends[1], -1)); }

  std::array<int, 2> ends{-1, -1};
};

transfer write_text(byte_stream& to, std::string text) {
  const iovec piece{text.data(), text.size()};
  return to.write({&piece, 1});
}

/// All that can be read at once.
std::string read_all(byte_stream& from) {
  std::string out;
  std::array<char, 1000> buffer;
  for (auto got = from.read(buffer.data(), buffer.size()); got.what == outcome::moved;
       got = from.read(buffer.data(), buffer.size()))
    out.append(buffer.data(), got.bytes);
  return out;
}

}  // namespace

TEST_CASE("a plain stream moves the bytes as they are, pieces in their order") {
  pair_of_sockets sockets;
  plain_stream here{sockets.ends[0]};
  plain_stream there{sockets.ends[1]};
  std::string one = "one ";
  std::string none;
  std::string two{"t\0o", 3};
  const std::array pieces{iovec{one.data(), one.size()}, iovec{none.data(), 0},
                          iovec{two.data(), two.size()}};
  const auto gone = here.write(pieces);
  CHECK(gone.what == outcome::moved);
  CHECK(gone.bytes == 7);
  std::array<char, 3> little;
  const auto first = there.read(little.data(), little.size());
  CHECK(first.what == outcome::moved);
  CHECK(std::string_view{little.data(), first.bytes} == "one");
  CHECK_FALSE(first.more);
  CHECK(read_all(there) == std::string{" t\0o", 4});
  CHECK(here.principal().empty());
}

TEST_CASE("a plain stream never waits") {
  pair_of_sockets sockets;
  plain_stream here{sockets.ends[0]};
  plain_stream there{sockets.ends[1]};
  char c = 0;
  CHECK(there.read(&c, 1).what == outcome::would_block);
  const std::string text(100'000, 'x');
  std::size_t sent = 0;
  auto gone = write_text(here, text);
  for (; gone.what == outcome::moved; gone = write_text(here, text)) {
    CHECK(gone.bytes > 0);
    sent += gone.bytes;
    REQUIRE(sent < 100'000'000);
  }
  CHECK(gone.what == outcome::would_block);
  CHECK(gone.bytes == 0);
  CHECK(read_all(there).size() == sent);
  CHECK(write_text(here, "y").what == outcome::moved);
}

TEST_CASE("whoever finishes is heard to the end, and hears") {
  pair_of_sockets sockets;
  plain_stream here{sockets.ends[0]};
  plain_stream there{sockets.ends[1]};
  REQUIRE(write_text(here, "last").what == outcome::moved);
  CHECK(here.finish());
  CHECK(write_text(here, "more").what == outcome::failed);
  CHECK(read_all(there) == "last");
  char c = 0;
  CHECK(there.read(&c, 1).what == outcome::closed);
  CHECK(there.read(&c, 1).what == outcome::closed);
  REQUIRE(write_text(there, "answer").what == outcome::moved);
  CHECK(read_all(here) == "answer");
}

TEST_CASE("a lost connection is told, without a signal") {
  pair_of_sockets sockets;
  plain_stream here{sockets.ends[0]};
  // What the other side has not read makes its end a reset.
  REQUIRE(write_text(here, "unread").what == outcome::moved);
  sockets.close_other();
  CHECK(write_text(here, "x").what == outcome::failed);
  char c = 0;
  CHECK(here.read(&c, 1).what != outcome::moved);
  CHECK(write_text(here, "x").what == outcome::failed);
}

TEST_CASE("an abort ends both directions, on both sides") {
  pair_of_sockets sockets;
  plain_stream here{sockets.ends[0]};
  plain_stream there{sockets.ends[1]};
  here.abort();
  char c = 0;
  CHECK(here.read(&c, 1).what == outcome::closed);
  CHECK(write_text(here, "x").what == outcome::failed);
  CHECK(there.read(&c, 1).what == outcome::closed);
  CHECK(write_text(there, "x").what == outcome::failed);
}

TEST_CASE("streams are plain unless something else is said") {
  pair_of_sockets sockets;
  const auto here = plain_streams(sockets.ends[0], stream_side::dialled);
  const auto there = plain_streams(sockets.ends[1], stream_side::accepted);
  REQUIRE(write_text(*here, "text").what == outcome::moved);
  CHECK(read_all(*there) == "text");
}

}  // namespace byte_stream_test
