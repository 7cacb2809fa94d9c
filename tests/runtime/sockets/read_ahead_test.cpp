// SPDX-License-Identifier: BSD-3-Clause
#include "actors/prng.hpp"
#include "runtime/base/sockets/read_ahead.hpp"

#include <doctest/doctest.h>

#include <deque>
#include <string>

namespace quorate::read_ahead_test {

namespace {

/// Has come in parts; counts how often it is asked.
class parts final : public byte_stream {
public:
  parts(std::deque<std::string>& list, std::size_t& calls) : list_(list), calls_(calls) {}

  transfer read(char* to, std::size_t size) override {
    ++calls_;
    if (list_.empty())
      return {transfer::outcome::would_block};
    auto& first = list_.front();
    const auto bytes = std::min(size, first.size());
    std::copy_n(first.begin(), bytes, to);
    first.erase(0, bytes);
    if (first.empty())
      list_.pop_front();
    return {transfer::outcome::moved, bytes};
  }
  transfer write(std::span<const iovec>) override { return {}; }
  bool finish() override { return true; }
  void abort() override {}

private:
  std::deque<std::string>& list_;
  std::size_t& calls_;
};

}  // namespace

TEST_CASE("whatever comes in whichever parts is given out in order, with few reads below") {
  for (std::uint64_t seed = 1; seed <= 300; ++seed) {
    CAPTURE(seed);
    prng random{seed};
    std::deque<std::string> list;
    std::size_t calls = 0;
    read_ahead ahead{std::make_unique<parts>(list, calls), random.chance(50)};
    std::string sent;
    std::string got;
    std::size_t reads = 0;
    char room[200'000];
    const auto read_all = [&] {
      // As an event loop does: until there is nothing, and once more where the stream says that it holds something.
      for (;;) {
        const auto size = random.chance(5) ? random.between(1, sizeof(room)) : random.between(1, 60);
        const auto one = ahead.read(room, size);
        ++reads;
        if (one.what != transfer::outcome::moved)
          return;
        CHECK(one.bytes > 0);
        CHECK(one.bytes <= size);
        got.append(room, one.bytes);
      }
    };
    for (int round = 0; round < 60; ++round) {
      if (round == 5)
        ahead.begin();
      std::string part(random.chance(5) ? random.between(1, 150'000) : random.between(1, 3'000), 'x');
      for (auto& c : part)
        c = static_cast<char>(random.next());
      sent += part;
      list.push_back(std::move(part));
      read_all();
      // What is still there the event loop tells of again.
      while (!list.empty())
        read_all();
    }
    read_all();
    CHECK(got == sent);
    CHECK(calls < reads);
  }
}

TEST_CASE("what is short is read together, and nothing is asked for where the last read has taken all") {
  std::deque<std::string> list{"head body head body"};
  std::size_t calls = 0;
  read_ahead ahead{std::make_unique<parts>(list, calls), true};
  char room[5];
  static_cast<void>(ahead.read(room, 5));
  CHECK(calls == 1);
  CHECK(list.front() ==
        "body head body");  // anybody may connect: until it is known who it is nothing is kept
  ahead.begin();
  for (int i = 0; i < 3; ++i) {
    const auto one = ahead.read(room, 5);
    CHECK(one.what == transfer::outcome::moved);
    CHECK(one.more == (i < 2));
  }
  CHECK(ahead.read(room, 5).what == transfer::outcome::would_block);
  CHECK(calls == 2);
  list.emplace_back("more");
  CHECK(ahead.read(room, 5).bytes == 4);
}

}  // namespace quorate::read_ahead_test
