// SPDX-License-Identifier: BSD-3-Clause
#include "actors/prng.hpp"
#include "runtime/base/sockets/socket_poll.hpp"

#include <doctest/doctest.h>

#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <map>
#include <vector>

namespace quorate::socket_poll_test {

namespace {

/// Two ends of a connection.
struct pair_of_sockets {
  pair_of_sockets() { REQUIRE(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends.data()) == 0); }
  ~pair_of_sockets() {
    ::close(ends[0]);
    hang_up();
  }
  pair_of_sockets(const pair_of_sockets&) = delete;
  pair_of_sockets& operator=(const pair_of_sockets&) = delete;

  void hang_up() {
    if (ends[1] >= 0)
      ::close(ends[1]);
    ends[1] = -1;
  }
  void say() const { REQUIRE(::write(ends[1], "x", 1) == 1); }
  void hear() const {
    char one = 0;
    REQUIRE(::read(ends[0], &one, 1) == 1);
  }

  std::array<int, 2> ends{-1, -1};
};

/// What is ready, by whose it is.
std::map<void*, socket_poll::event> ready(socket_poll& poll) {
  std::array<socket_poll::event, socket_poll::events_max> found;
  const auto count = poll.take(found);
  std::map<void*, socket_poll::event> out;
  for (std::size_t i = 0; i < count; ++i)
    out[found[i].whose] = found[i];
  return out;
}

}  // namespace

TEST_CASE(
    "a poll tells what is ready of what is waited for, as often as it is asked, over a thousand seeds") {
  for (std::uint64_t seed = 1; seed <= 1'000; ++seed) {
    CAPTURE(seed);
    prng random{seed};
    std::array<pair_of_sockets, 4> sockets;
    std::array<std::size_t, 4> unread{};
    std::array<bool, 4> reads{};
    std::array<bool, 4> writes{};
    socket_poll poll;
    for (const auto& s : sockets)
      REQUIRE(poll.add(s.ends[0], nullptr));
    for (int step = 0; step < 30; ++step) {
      const auto i = random.below(sockets.size());
      switch (random.below(3)) {
      case 0:
        sockets[i].say();
        ++unread[i];
        break;
      case 1:
        if (unread[i] > 0) {
          sockets[i].hear();
          --unread[i];
        }
        break;
      default:
        reads[i] = random.chance(50);
        writes[i] = random.chance(50);
        poll.change(sockets[i].ends[0], &sockets[i], reads[i], writes[i]);
      }
      const auto found = ready(poll);
      for (std::size_t k = 0; k < sockets.size(); ++k) {
        const auto one = found.find(&sockets[k]);
        const auto readable = reads[k] && unread[k] > 0;
        REQUIRE((one != found.end()) == (readable || writes[k]));
        if (one == found.end())
          continue;
        CHECK(one->second.readable == readable);
        CHECK(one->second.writable == writes[k]);
        CHECK(!one->second.lost);
      }
    }
  }
}

TEST_CASE("a lost connection is told of whatever is waited for, until it is removed") {
  pair_of_sockets s;
  socket_poll poll;
  REQUIRE(poll.add(s.ends[0], &s));
  poll.change(s.ends[0], &s, false, false);
  CHECK(ready(poll).empty());
  s.hang_up();
  for (int i = 0; i < 3; ++i) {
    const auto found = ready(poll);
    REQUIRE(found.contains(&s));
    CHECK(found.at(&s).lost);
  }
  poll.remove(s.ends[0]);
  CHECK(ready(poll).empty());
}

TEST_CASE("a wakeup is reported once after each write, without being read") {
  auto counter = ::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
  socket_poll poll;
  REQUIRE(poll.add_wakeup(counter, &counter));
  for (int i = 0; i < 3; ++i) {
    CHECK(ready(poll).empty());
    ::eventfd_write(counter, 1);
    CHECK(ready(poll).contains(&counter));
  }
  ::close(counter);
}

TEST_CASE("more sockets than one answer holds all have their turn") {
  std::vector<pair_of_sockets> sockets(2 * socket_poll::events_max);
  socket_poll poll;
  for (auto& s : sockets) {
    REQUIRE(poll.add(s.ends[0], &s));
    poll.change(s.ends[0], &s, true, false);
    s.say();
  }
  std::map<void*, int> turns;
  for (int i = 0; i < 4; ++i)
    for (const auto& [whose, what] : ready(poll))
      ++turns[whose];
  CHECK(turns.size() == sockets.size());
}

}  // namespace quorate::socket_poll_test
