// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/client/replaceable_backend.hpp"

#include <utility>

namespace quorate {

void replaceable_backend::attach(std::shared_ptr<backend> next) {
  constexpr auto streams_per_connection = std::uint64_t{1} << 40;
  std::unique_lock lock{mutex_};
  if (closed_) {
    lock.unlock();
    next->close();
    return;
  }
  target_.connection = std::move(next);
  target_.stream_base += streams_per_connection;
}

void replaceable_backend::detach(std::string why) {
  // Held during `close`, so that a second caller cannot return and destroy the connection's actor system before that.
  const std::lock_guard detaching{detach_mutex_};
  std::unique_lock lock{mutex_};
  const auto previous = std::move(target_.connection);
  target_.why = payload{std::move(why)};
  lock.unlock();
  if (previous)
    previous->close();
}

void replaceable_backend::close() {
  {
    const std::lock_guard lock{mutex_};
    closed_ = true;
  }
  detach("the node has stopped");
}

replaceable_backend::target replaceable_backend::current() const {
  const std::lock_guard lock{mutex_};
  return target_;
}

void replaceable_backend::submit(std::vector<request> requests) {
  const auto to = current();
  if (to.connection)
    return to.connection->submit(std::move(requests));
  for (const auto& one : requests)
    one.done({errc::shutting_down, to.why});
}

std::uint64_t replaceable_backend::follow(service_id service, std::uint64_t from, follower receive) {
  return follow_shard({}, service, from, std::move(receive));
}

std::uint64_t replaceable_backend::follow_shard(const shard_selector& shard, service_id service,
                                                std::uint64_t from, follower receive) {
  return follow_key(shard, service, from, {}, std::move(receive));
}

std::uint64_t replaceable_backend::follow_key(const shard_selector& shard, service_id service,
                                              std::uint64_t from, const key_filter& only, follower receive) {
  const auto to = current();
  if (to.connection)
    return to.stream_base + to.connection->follow_key(shard, service, from, only, std::move(receive));
  receive({{}, {}, errc::shutting_down, to.why});
  return 0;
}

void replaceable_backend::describe(const std::string& keyspace,
                                   std::function<void(const keyspace_description&)> done) {
  const auto to = current();
  if (to.connection)
    return to.connection->describe(keyspace, std::move(done));
  done({errc::shutting_down, std::string{to.why.view()}});
}

void replaceable_backend::post_warning(const std::string& message) {
  if (const auto to = current(); to.connection)
    to.connection->post_warning(message);
}

void replaceable_backend::acknowledge(std::uint64_t stream, std::size_t bytes) {
  if (const auto to = current(); to.connection && stream > to.stream_base)
    to.connection->acknowledge(stream - to.stream_base, bytes);
}

void replaceable_backend::unfollow(std::uint64_t stream) {
  if (const auto to = current(); to.connection && stream > to.stream_base)
    to.connection->unfollow(stream - to.stream_base);
}

}  // namespace quorate
