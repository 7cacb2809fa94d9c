// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/etcd/api/large_range.hpp"

#include "runtime/etcd/api/wire.hpp"
#include "runtime/machines/kv/history_search.hpp"
#include "runtime/machines/kv/reading.hpp"

#include <utility>

namespace quorate::etcd {

namespace {

constexpr std::size_t range_page_bytes = 2u << 20;
/// While the other thread's queue is full, or the local state is behind the first answer.
constexpr duration range_retry_delay = std::chrono::milliseconds{20};
constexpr std::size_t range_pin_attempts_max = 250;
/// The pinned state keeps deleted data on disk, so a client must go on reading.
constexpr std::chrono::seconds range_page_timeout{60};
constexpr std::chrono::minutes range_room_timeout{10};

/// Reads a range in pages from one frozen state. Its functions block, and run on one thread at a time.
class pinned_range {
public:
  /// \pre the range's revision can be read in `state`, whose head is `head`
  pinned_range(std::shared_ptr<const store_view> state, const kvs::head& head, kvs::msg::Range range)
      : state_(std::move(state)), head_(head), range_(std::move(range)) {}

  /// The first step sets `measured`, and each further one `page`. Any may set `failed` instead.
  void step() {
    try {
      if (measured)
        read_page();
      else
        measure();
    } catch (const std::exception& problem) {
      failed = own_error(grpc_code::internal, std::string{"the range cannot be read: "} + problem.what());
    }
  }

  [[nodiscard]] bool is_complete() const { return measured && entries_read_ >= measured->selected(); }

  std::optional<kvs::msg::RangeAnswer> measured;
  std::string page;  ///< entries of etcd's RangeResponse
  std::optional<error> failed;

private:
  kvs::msg::RangeAnswer read() {
    const auto is_past = std::cmp_less(range_.revision(), head_.revision);
    kvs::moment at{*state_, is_past ? kvs::place_of(range_.revision()) : kvs::now};
    if (is_past)
      at.use_notes(notes_);
    kvs::answer_room room{kvs::read_bytes_max, false};
    return kvs::read_range(at, range_, head_, room, {.is_query = true});
  }

  void measure() {
    range_.set_bytes_max(0);
    range_.set_measure(true);
    measured = read();
    notes_ = {};  // any number of responses may wait for room
    bytes_left_ = measured->selected_bytes();
    range_.set_measure(false);
    range_.set_no_count(true);
    range_.set_bytes_max(range_page_bytes);
  }

  void read_page() {
    range_.set_limit(measured->selected() - entries_read_);
    const auto answer = read();
    page.reserve(std::min<std::size_t>(bytes_left_, range_page_bytes));
    std::string stored;
    for (const auto& entry : answer.entries()) {
      entry.SerializeToString(&stored);
      append_key_value(page, 2, stored);
    }
    entries_read_ += answer.entries_size();
    if (answer.entries().empty() ||
        (is_complete() ? page.size() != bytes_left_ : page.size() >= bytes_left_)) {
      failed = errors::unreadable_answer;
      return;
    }
    bytes_left_ -= page.size();
    range_.set_after_key(answer.entries().rbegin()->key());
  }

  const std::shared_ptr<const store_view> state_;
  const kvs::head head_;
  kvs::msg::Range range_;  ///< the next read
  kvs::history_notes notes_;
  std::int64_t entries_read_ = 0;
  std::uint64_t bytes_left_ = 0;
};

/// One response on its way. The call's handlers own it. It holds at most one page, and reads the next when the
/// client has nearly taken the last.
class range_transfer : public std::enable_shared_from_this<range_transfer> {
public:
  /// `revision` is that of the first answer.
  range_transfer(context& node, grpc_call_ptr call, kvs::msg::Range range, std::int64_t revision)
      : node_(node), call_(std::move(call)), range_(std::move(range)), revision_(revision) {}

  void start() {
    call_->set_handlers({.on_writable = [self = shared_from_this()] { self->continue_response(); }});
    pin();
  }

private:
  void pin() {
    auto state = node_.data().local_state(node_.service());
    std::optional<kvs::head> head;
    try {
      head = state ? std::optional{kvs::head_of(*state)} : std::nullopt;
    } catch (const kvs::damaged&) {
      return fail(*call_, errors::corrupt);
    }
    if (!head || std::cmp_less(head->revision, revision_)) {
      if (++pin_attempts_ > range_pin_attempts_max)
        return fail(*call_, errors::timed_out);
      timer_ = node_.server().after(range_retry_delay, [this] { pin(); });
      return;
    }
    if (range_.revision() <= 0) {
      // Any revision since the call began is right for a read of the present.
      if (kvs::check_revision(revision_, *head))
        revision_ = static_cast<std::int64_t>(head->revision);
      range_.set_revision(revision_);
    }
    if (const auto wrong = kvs::check_revision(range_.revision(), *head))
      return fail(*call_, error_of(wrong->code, wrong->message));
    source_ = std::make_shared<pinned_range>(std::move(state), *head, std::move(range_));
    read();
  }

  void read() {
    reading_ = true;
    timer_.cancel();
    const auto done = [weak = weak_from_this()] {
      if (const auto self = weak.lock())
        self->take_result();
    };
    if (!node_.run_aside([source = source_] { source->step(); }, done))
      timer_ = node_.server().after(range_retry_delay, [this] { read(); });
  }

  void take_result() {
    reading_ = false;
    if (call_->ended())
      return;
    if (source_->failed)
      return fail(*call_, *source_->failed);
    if (!begun_)
      return await_room();
    call_->send_piece(std::exchange(source_->page, {}));
    continue_response();
  }

  void await_room() {
    const auto& measured = *source_->measured;
    std::string head;
    node_.append_header(head, revision_);
    append_number(head, 3, measured.more());
    append_number(head, 4, measured.count());
    const std::size_t size = head.size() + measured.selected_bytes();
    if (size > range_response_bytes_max)
      return call_->finish(grpc_code::resource_exhausted,
                           "quorate: the response would have " + std::to_string(size) +
                               " bytes, and the limit is " + std::to_string(range_response_bytes_max) +
                               "; set a limit and read in pages");
    // The JSON gateway collects the whole message. A page can exceed its size by one entry.
    const auto held_max = call_->is_json() ? node_.server().options().json_response_bytes_max
                                           : range_page_bytes + kvs::pair_bytes_max;
    timer_ = node_.server().after(range_room_timeout, [this] { fail(*call_, errors::timed_out); });
    call_->when_room(std::min(size, held_max), [self = shared_from_this(), head = std::move(head), size] {
      self->begun_ = true;
      self->call_->begin_message(size);
      self->call_->send_piece(head);
      self->continue_response();
    });
  }

  void continue_response() {
    if (!begun_ || reading_ || call_->ended())
      return;
    if (source_->is_complete())
      return call_->finish();
    if (call_->writable())
      return read();
    timer_ = node_.server().after(range_page_timeout, [this] {
      call_->finish(grpc_code::deadline_exceeded, "quorate: the client has stopped reading the response");
    });
  }

  context& node_;
  const grpc_call_ptr call_;
  kvs::msg::Range range_;                 ///< until the state is pinned
  std::int64_t revision_;                 ///< in the response's header
  std::shared_ptr<pinned_range> source_;  ///< the other thread's while `reading_`
  std::size_t pin_attempts_ = 0;
  bool reading_ = false;
  bool begun_ = false;
  grpc_timer timer_;
};

}  // namespace

void send_large_range(context& node, const grpc_call_ptr& call, const principal&, std::string_view range,
                      std::string_view first_answer) {
  kvs::msg::Range parsed;
  if (!parsed.ParseFromArray(range.data(), static_cast<int>(range.size())))
    return fail(*call, errors::malformed);
  const auto revision = number_in(first_answer, kvs::msg::RangeAnswer::kRevisionFieldNumber);
  if (!call->ended())
    std::make_shared<range_transfer>(node, call, std::move(parsed), revision)->start();
}

}  // namespace quorate::etcd
