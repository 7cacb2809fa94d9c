// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/queues/queue_requests.hpp"

#include "runtime/framework/effects/merged_pages.hpp"

namespace quorate {

namespace {

/// The braces make the name the key's tag, which alone decides the shard.
constexpr std::string_view queue_key_lead{"\0{queue/", 8};
/// With the zero byte, keys have the order of their names.
constexpr std::string_view queue_key_end{"\0}", 2};

std::string_view carrier_of(const queue_wire::Message& message) {
  if (message.has_claim())
    return workflow_messages::task_done;
  if (message.has_configure())
    return workflow_messages::terminate;
  return message.has_list() ? workflow_messages::list : workflow_messages::show;
}

}  // namespace

std::string_view queue_name(std::string_view type, std::string_view chosen) {
  return chosen.empty() || chosen == type ? type.substr(type.find_last_of(".:") + 1) : chosen;
}

std::string queue_key(std::string_view name) {
  return std::string{queue_key_lead}.append(name).append(queue_key_end);
}

bool is_queue_key(std::string_view key) {
  return key.starts_with(queue_key_lead);
}

std::optional<std::string_view> queue_name_in(std::string_view key) {
  if (!is_queue_key(key) || !key.ends_with(queue_key_end))
    return std::nullopt;
  const auto name =
      key.substr(queue_key_lead.size(), key.size() - queue_key_lead.size() - queue_key_end.size());
  return name.empty() || name.size() > limits::queue_name_bytes_max ? std::nullopt : std::optional{name};
}

std::string worker_key(std::string_view queue, std::string_view worker) {
  return queue_key(queue).append(worker);
}

std::string encode_queue_message(const queue_wire::Message& message) {
  std::string bytes{queue_message_tag};
  message.AppendToString(&bytes);
  return bytes;
}

effect_wire::Letter queue_letter(effect_wire::Address to, const queue_wire::Message& message) {
  effect_wire::Letter letter;
  *letter.mutable_to() = std::move(to);
  letter.set_type(std::string{workflow_messages::wake});
  letter.set_body(encode_queue_message(message));
  return letter;
}

std::optional<queue_wire::Message> parse_queue_message(std::string_view body) {
  if (!is_queue_message(body))
    return std::nullopt;
  body.remove_prefix(queue_message_tag.size());
  queue_wire::Message message;
  return message.ParseFromArray(body.data(), static_cast<int>(body.size()))
             ? std::optional{std::move(message)}
             : std::nullopt;
}

actor_request queue_request(std::string_view workflow, std::string_view queue,
                            const queue_wire::Message& message) {
  const auto key = queue_key(queue);
  return make_actor_request({workflow, carrier_of(message),
                             message.has_list() ? std::nullopt : std::optional<std::string_view>{key},
                             encode_queue_message(message)},
                            !message.has_claim() && !message.has_configure());
}

std::optional<queue_wire::Listing> merge_queue_listings(std::span<const std::string_view> pages,
                                                        std::uint32_t limit) {
  return merge_pages(pages, limit, &queue_wire::Listing::mutable_queues,
                     [](const auto& queue) -> const std::string& { return queue.name(); });
}

}  // namespace quorate
