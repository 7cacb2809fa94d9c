// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/edges/etcd/large_range.hpp"

#include "runtime/edges/etcd/wire.hpp"
#include "runtime/machines/kv/kv.pb.h"
#include "runtime/messages/query_notice.hpp"

#include <utility>

namespace quorate::etcd {

namespace {

constexpr std::size_t range_page_bytes = 2u << 20;
/// A page that the node has no memory for is requested again after this time.
constexpr duration range_retry_delay = std::chrono::milliseconds{20};
constexpr std::size_t range_retries_max = 500;

using stored_answer = kvs::msg::RangeAnswer;

/// The fields of a serialized RangeAnswer, without its entries.
struct range_summary {
  explicit range_summary(std::string_view answer) {
    field_reader in{answer};
    while (in.next())
      if (in.field() == stored_answer::kRevisionFieldNumber)
        revision = in.number();
      else if (in.field() == stored_answer::kMoreFieldNumber)
        more = in.number() != 0;
      else if (in.field() == stored_answer::kCountFieldNumber)
        count = in.number();
      else if (in.field() == stored_answer::kMomentFieldNumber)
        moment = in.number();
      else if (in.field() == stored_answer::kSelectedFieldNumber)
        selected = in.number();
      else if (in.field() == stored_answer::kSelectedBytesFieldNumber)
        selected_bytes = static_cast<std::size_t>(in.number());
  }

  std::int64_t revision = 0;
  bool more = false;
  std::int64_t count = 0;
  std::int64_t moment = 0;
  std::int64_t selected = 0;
  std::size_t selected_bytes = 0;
};

/// One response on its way. The call's handlers own it. It holds at most one page, and requests the next when
/// the client has nearly taken the last.
class range_transfer : public std::enable_shared_from_this<range_transfer> {
public:
  range_transfer(context& node, grpc_call_ptr call, principal who, kvs::msg::Range range)
      : node_(node), call_(std::move(call)), who_(std::move(who)), range_(std::move(range)) {}

  void start(std::string_view first_answer) {
    const range_summary first{first_answer};
    revision_ = first.revision;
    range_.set_revision(first.moment);
    range_.set_bytes_max(0);
    range_.set_measure(true);
    static_cast<void>(take_entries(first_answer));
    call_->set_handlers({.on_writable = [self = shared_from_this()] { self->request(); }});
    request();
  }

private:
  /// Converts the answer's entries into `page_`. Returns false if it has none.
  bool take_entries(std::string_view answer) {
    std::string_view last;
    page_.reserve(answer.size());
    for (field_reader in{answer}; in.next();)
      if (in.field() == stored_answer::kEntriesFieldNumber) {
        last = in.bytes();
        append_key_value(page_, 2, last);
        ++entries_taken_;
      }
    field_reader key{last};
    if (!key.next())
      return false;
    last_key_ = key.bytes();
    return true;
  }

  void request() {
    if (requesting_ || call_->ended() || !call_->writable())
      return;
    if (!range_.measure() && !call_->has_room(range_page_bytes))
      return retry();
    // The first query has waited for a majority, so the local state has the revision.
    auto query = node_.store_request(request_kind::read_local, kvs::msg::Query::kRangeFieldNumber,
                                     range_.SerializeAsString());
    query.who = who_;
    query.timeout = node_.timeout_of(*call_);
    requesting_ = true;
    node_.submit(std::move(query), [self = shared_from_this()](const client_reply& reply) {
      self->requesting_ = false;
      self->receive(reply);
    });
  }

  void retry() {
    if (++retries_ > range_retries_max)
      return fail(*call_, errors::too_many_requests);
    retry_timer_ = node_.server().after(range_retry_delay, [this] { request(); });
  }

  void receive(const client_reply& reply) {
    if (call_->ended())
      return;
    if (reply.code == errc::overloaded && reply.body.view() != query_notice::deadline_text)
      return retry();
    if (reply.code != errc::ok)
      return fail(*call_, error_of(reply.code, reply.body.view()));
    retries_ = 0;
    if (range_.measure()) {
      if (!begin_response(range_summary{reply.body.view()}))
        return;
    } else if (!take_entries(reply.body.view())) {
      return fail(*call_, errors::unreadable_answer);
    }
    send_page();
  }

  bool begin_response(const range_summary& measured) {
    std::string head;
    node_.append_header(head, revision_);
    append_number(head, 3, measured.more);
    append_number(head, 4, measured.count);
    const auto size = head.size() + measured.selected_bytes;
    if (size > range_response_bytes_max) {
      call_->finish(grpc_code::resource_exhausted,
                    "quorate: the response would have " + std::to_string(size) + " bytes, and the limit is " +
                        std::to_string(range_response_bytes_max) + "; set a limit and read in pages");
      return false;
    }
    entries_ = measured.selected;
    bytes_left_ = measured.selected_bytes;
    range_.set_measure(false);
    range_.set_no_count(true);
    range_.set_bytes_max(range_page_bytes);
    call_->begin_message(size);
    call_->send_piece(head);
    return true;
  }

  void send_page() {
    const auto complete = entries_taken_ >= entries_;
    if (complete ? page_.size() != bytes_left_ : page_.size() >= bytes_left_)
      return fail(*call_, errors::unreadable_answer);
    bytes_left_ -= page_.size();
    call_->send_piece(page_);
    std::string{}.swap(page_);
    if (complete)
      return call_->finish();
    range_.set_after_key(last_key_);
    range_.set_limit(entries_ - entries_taken_);
    request();
  }

  context& node_;
  const grpc_call_ptr call_;
  const principal who_;
  kvs::msg::Range range_;  ///< the next query
  std::int64_t revision_ = 0;
  std::int64_t entries_ = 0;  ///< of the whole response
  std::int64_t entries_taken_ = 0;
  std::size_t bytes_left_ = 0;
  std::string page_;
  std::string last_key_;
  bool requesting_ = false;
  std::size_t retries_ = 0;
  grpc_timer retry_timer_;
};

}  // namespace

void send_large_range(context& node, const grpc_call_ptr& call, const principal& who, std::string_view range,
                      std::string_view first_answer) {
  kvs::msg::Range parsed;
  if (!parsed.ParseFromArray(range.data(), static_cast<int>(range.size())))
    return fail(*call, errors::malformed);
  if (!call->ended())
    std::make_shared<range_transfer>(node, call, who, std::move(parsed))->start(first_answer);
}

}  // namespace quorate::etcd
