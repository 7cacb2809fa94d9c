// SPDX-License-Identifier: BSD-3-Clause
// The lists that clients and nodes exchange, against their dumb twin: CAF, field by field, as earlier versions do it.
#include "runtime/messages/shell/command_lists.hpp"

#include "actors/prng.hpp"

#include <caf/binary_deserializer.hpp>
#include <caf/binary_serializer.hpp>
#include <doctest/doctest.h>

using namespace quorate;

namespace command_lists_test {

namespace {

/// Mostly around where a length takes one byte more.
std::string some_text(prng& random) {
  constexpr std::size_t sizes[] = {0, 0, 0, 1, 15, 16, 127, 128, 16'383, 16'384};
  std::string text(sizes[random.below(std::size(sizes))], static_cast<char>(random.next()));
  return text;
}

void draw(prng& random, command& c) {
  c = {{session_id{random.next()}, sequence{random.next()}},
       random.next(),
       static_cast<command_kind>(random.below(256)),
       some_text(random),
       payload{some_text(random)},
       some_text(random),
       {some_text(random), random.next(), random.next(), random.below(2) == 0}};
  // These 16 values are not kinds: they announce a time.
  if (static_cast<unsigned>(c.kind) >> 4 == 0xa)
    c.kind = command_kind::machine;
}

void draw(prng& random, outcome& o) {
  o = {{session_id{random.next()}, sequence{random.next()}},
       static_cast<errc>(random.below(256)),
       payload{some_text(random)},
       payload{some_text(random)},
       random.below(2) == 0};
}

template <class List>
caf::byte_buffer by_caf(List& list) {
  caf::byte_buffer bytes;
  caf::binary_serializer sink{nullptr, bytes};
  REQUIRE(sink.apply(list));
  return bytes;
}

}  // namespace

TEST_CASE_TEMPLATE("a list has the bytes that CAF gives it, and one that is cut is refused", Element, command,
                   outcome) {
  for (std::uint64_t seed = 1; seed <= 300; ++seed) {
    CAPTURE(seed);
    prng random{seed};
    std::vector<Element> list(seed % 50 == 0 ? 130 : random.below(4));
    for (auto& one : list)
      draw(random, one);
    caf::byte_buffer bytes;
    caf::binary_serializer sink{nullptr, bytes};
    REQUIRE(apply_list(sink, list));
    REQUIRE((bytes == by_caf(list)));

    caf::binary_deserializer whole{nullptr, bytes};
    REQUIRE(apply_list(whole, list));
    CHECK(whole.remaining() == 0);
    CHECK((bytes == by_caf(list)));

    caf::binary_deserializer cut{nullptr, bytes.data(), random.below(bytes.size())};
    CHECK(!apply_list(cut, list));
  }
}

TEST_CASE("a list that announces more than it has takes no memory for it") {
  for (const std::string_view bytes : {"\xff\xff\xff\xff\x0f", "\xff\xff\xff\xff\xff\xff\xff"}) {
    caf::binary_deserializer source{nullptr, bytes.data(), bytes.size()};
    std::vector<command> list;
    CHECK(!apply_list(source, list));
    CHECK(list.capacity() <= bytes.size());
  }
}

}  // namespace command_lists_test
