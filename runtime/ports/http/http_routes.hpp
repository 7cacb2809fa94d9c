// SPDX-License-Identifier: BSD-3-Clause
// From the first line of a request to its page; knows no sockets.
#pragma once

#include "runtime/messages/audit_entry.hpp"
#include "runtime/ports/http/http_page.hpp"
#include "runtime/ports/http/http_target.hpp"

#include <chrono>

namespace quorate {

/// A request as it came.
struct http_request {
  std::string_view method;
  std::string_view target;
  std::string_view body;
  principal who = {};  ///< see page_request
  request_fields fields = {};
  std::optional<errc> keyspace_lookup = std::nullopt;  ///< see page_request
};

/// A request for the node, complete but for its id.
struct http_call {
  const http_page* page = nullptr;
  client_request request = {};
  std::optional<stream_wish> stream = {};                         ///< then there is no request
  std::function<http_answer(std::string_view body)> answer = {};  ///< instead of the page's, see own_request
  std::shared_ptr<audit_entry> audited = {};                      ///< its end is to be written down, too
  std::optional<slow_page> slow = {};                             ///< comes first, and says what is asked
  /// If set, this goes to the node, and `request` supplies only the timeout and the user.
  std::shared_ptr<const cluster_wish> reconfiguration = {};
  std::shared_ptr<const keyspace_change> keyspace = {};  ///< likewise
  std::optional<look_up_keyspaces> lookup = {};          ///< if set, `request` supplies only the timeout
  next_query follow_up = {};                             ///< see own_request
  bool calls_handler = false;                            ///< likewise
  /// Set if access control was off: the header's value, perhaps empty. See submit_options::is_unchecked.
  std::optional<secret_text> ignored_authorization = {};
  std::shared_ptr<stream_wait> then = {};  ///< see own_request
  bool is_from_allowed_origin = false;     ///< see request_fields
  decltype(own_request::run) run = {};
};

/// Whether somebody may have a page: called before the page does anything. The answer where he may not.
using page_guard = std::function<std::optional<http_answer>(const http_page& page)>;

/// Whether some target matches both paths, which are written as in `http_page`.
[[nodiscard]] bool paths_overlap(std::string_view one, std::string_view other);

/// Finds what a request asks for among some pages. HEAD, OPTIONS, the methods in Allow and what is not there
/// follow from the rows. In paths that begin with "/kv/{name}", also behind "/keyspaces/{keyspace}", the name may
/// contain slashes; other paths may have a trailing slash. If a custom and a built-in row take a request, the
/// custom one gets it, unless the request has request_fields::wants_built_in.
class http_routes {
public:
  /// The pages must outlive the routes.
  explicit http_routes(std::span<const http_page> pages);

  /// What a request asks for, or the answer where that can be given at once. `timeout` is for those that do
  /// not name one. Paths are split, then decoded; query strings are decoded as forms are ("+" is a space);
  /// parameters that are unknown, twice there or malformed are refused by name.
  [[nodiscard]] std::variant<http_call, http_answer> find(const http_request& request,
                                                          const edge_backend& backend,
                                                          std::chrono::milliseconds timeout,
                                                          const page_guard& guard = {}) const;

private:
  /// A page with its path split into segments.
  struct route {
    const http_page* page = nullptr;
    std::vector<std::string_view> segments = {};
    bool has_key = false;         ///< its {name} is a key, and covers one or more segments
    std::size_t name_at = 0;      ///< the index of {name}; the number of segments if there is none
    std::size_t keyspace_at = 0;  ///< the same for {keyspace}

    [[nodiscard]] bool matches(std::span<const std::string> target) const;
    /// Whether this row gets a request that the earlier row `other` also takes.
    [[nodiscard]] bool wins_over(const route& other, bool wants_built_in) const;
    /// Returns the decoded text for {name}; empty if the path has none. \pre matches(target)
    [[nodiscard]] std::string name_in(std::span<const std::string> target) const;
  };
  struct match {
    std::string_view path;       ///< as the table has it
    const route* row = nullptr;  ///< the row for the method; null where there is none
    method_set allow;            ///< what the path takes; empty: there is no such page
  };
  [[nodiscard]] match find_row(std::span<const std::string> segments, http_method method,
                               bool wants_built_in) const;
  /// For a target that matches no row and ends in a slash: removes the slash, or reports a missing name.
  [[nodiscard]] std::variant<match, http_answer> find_without_slash(http_target& target, http_method method,
                                                                    bool wants_built_in) const;

  std::span<const http_page> pages_;
  std::vector<route> routes_;
  method_set allowed_somewhere_;  ///< by some page
};

}  // namespace quorate
