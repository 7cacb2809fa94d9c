// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/etcd/grpc/json_converter.hpp"

#include "actors/ensure.hpp"

namespace quorate {

void json_converter::add(const std::string& client, const std::shared_ptr<json_job>& job) {
  waiting_[client].push_back(job);
  start_next();
}

void json_converter::start_next() {
  while (!busy_ && !waiting_.empty()) {
    auto turn = waiting_.upper_bound(last_client_);
    if (turn == waiting_.end())
      turn = waiting_.begin();
    last_client_ = turn->first;
    const auto job = turn->second.front().lock();
    turn->second.pop_front();
    if (turn->second.empty())
      waiting_.erase(turn);
    if (!job)
      continue;
    busy_ = worker_.add([this, job] {
      job->failed = (job->to_json ? protobuf_to_json : json_to_protobuf)(*job->type, job->input, job->output);
      post_([this, job] {
        busy_ = false;
        job->finished = true;
        start_next();
        job->done();
      });
    });
    ENSURE(busy_, "the JSON converter's thread has more than one job");
  }
}

}  // namespace quorate
