// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/ports/gateway/reply_router.hpp"

#include <doctest/doctest.h>

using namespace quorate;

namespace reply_router_test {

namespace {

/// What each edge was given, list by list, as numbers without the edge.
struct heard {
  std::map<std::uint64_t, std::vector<std::vector<std::uint64_t>>> by_edge;

  void add(reply_router& router, std::uint64_t edge) {
    router.add(edge_id{edge}, [this, edge](std::vector<client_reply> replies) {
      auto& list = by_edge[edge].emplace_back();
      for (const auto& r : replies) {
        CHECK(edge_of(r.id) == edge_id{edge});
        list.push_back(r.id.value & ~std::uint64_t{0} >> 8);
      }
    });
  }
};

client_reply to(std::uint64_t edge, std::uint64_t number) {
  return {request_token(edge_id{edge}, number), errc::ok, {}};
}

}  // namespace

TEST_CASE("a token names its edge, and two edges share none") {
  CHECK(request_token(edge_id{0}, 7) == token{7});
  const auto last = (std::uint64_t{1} << 56) - 1;
  for (const std::uint64_t edge : {0, 1, 2, 255})
    for (const auto number : {std::uint64_t{0}, std::uint64_t{1}, last})
      CHECK(edge_of(request_token(edge_id{edge}, number)) == edge_id{edge});
  CHECK(request_token(edge_id{1}, 7) != request_token(edge_id{2}, 7));
}

TEST_CASE("answers come to the edge that has asked, in their order, in one list") {
  reply_router router;
  heard all;
  for (const auto edge : {0u, 1u, 200u})
    all.add(router, edge);
  router.deliver({to(1, 5), to(0, 3), to(1, 4), to(200, 9), to(1, 6)});
  router.deliver({to(0, 1), to(0, 2)});
  router.deliver({});
  CHECK(all.by_edge[0] == std::vector<std::vector<std::uint64_t>>{{3}, {1, 2}});
  CHECK(all.by_edge[1] == std::vector<std::vector<std::uint64_t>>{{5, 4, 6}});
  CHECK(all.by_edge[200] == std::vector<std::vector<std::uint64_t>>{{9}});
}

TEST_CASE("an answer to an edge that is not there is dropped, and takes no other along") {
  reply_router router;
  router.deliver({to(0, 1)});
  heard all;
  all.add(router, 3);
  router.deliver({to(2, 1)});
  router.deliver({to(2, 1), to(3, 8), to(4, 1)});
  CHECK(all.by_edge.size() == 1);
  CHECK(all.by_edge[3] == std::vector<std::vector<std::uint64_t>>{{8}});
}

}  // namespace reply_router_test
