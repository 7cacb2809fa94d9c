// SPDX-License-Identifier: BSD-3-Clause
#include "balancers/messages.hpp"

#include "actors/message_text.hpp"

#include <type_traits>

namespace quorate {

namespace {

template <class List>
std::string joined_texts(const List& list) {
  std::string out;
  for (const auto& x : list)
    out += (out.empty() ? "" : ", ") + x;
  return out;
}

template <class T>
std::vector<std::string> texts(const std::vector<T>& list) {
  std::vector<std::string> out;
  out.reserve(list.size());
  for (const auto& one : list)
    if constexpr (std::is_same_v<T, command>)
      out.push_back(text(one.id) + "+" + std::to_string(one.body.size()));
    else
      out.push_back(text(one));
  return out;
}

}  // namespace

std::string text(const route& m) {
  return "route{" + joined_texts(texts(m.commands)) +
         (m.avoid.empty() ? "" : " not " + joined_texts(texts(m.avoid))) + "}";
}
std::size_t wire_size(const route&) {
  return 64;
}

std::string text(const routed& m) {
  std::vector<std::string> parts;
  for (const auto& g : m.list)
    parts.push_back(text(g.node) + ": " + joined_texts(texts(g.ids)));
  if (!m.nowhere.empty())
    parts.push_back("nowhere: " + joined_texts(texts(m.nowhere)));
  std::string out = "routed{";
  for (std::size_t i = 0; i < parts.size(); ++i)
    out += (i > 0 ? "; " : "") + parts[i];
  return out + "}";
}
std::size_t wire_size(const routed&) {
  return 64;
}

std::string text(const handover& m) {
  return "handover{" + joined_texts(texts(m.commands)) + "}";
}
std::size_t wire_size(const handover& m) {
  // What the submission that it becomes is counted as: the replica acknowledges that.
  return submission_bytes(m.commands);
}

std::string text(const feedback& m) {
  std::vector<std::string> parts;
  for (const auto& [node, e] : m.of) {
    auto part = text(node);
    for (const auto& [word, n] : {std::pair{" took ", e.taken},
                                  {" answered ", e.answered},
                                  {" failed ", e.failed},
                                  {" released ", e.released}})
      part += n > 0 ? word + std::to_string(n) : "";
    parts.push_back(std::move(part));
  }
  return "feedback{" + joined_texts(parts) + "}";
}

std::string text(const nodes_seen& m) {
  std::vector<std::string> parts;
  for (const auto& [node, s] : m.of)
    parts.push_back(text(node) + (s.reachable ? " " + std::to_string(s.fill_percent) + "%" : " silent"));
  return "nodes_seen{" + joined_texts(parts) + "}";
}

QUORATE_TEXT_OF(route_mode, std::string{m.direct ? "direct" : "ask"})
QUORATE_TEXT_OF(route_again, "")
QUORATE_TEXT_OF(nodes_lost, joined_texts(texts(m.list)))
QUORATE_TEXT_OF(policy_change, m.chosen.name)
QUORATE_TEXT_OF(balancer_stats, m.policy)

std::size_t wire_size(const feedback&) {
  return 64;
}
std::size_t wire_size(const nodes_seen&) {
  return 64;
}

}  // namespace quorate
