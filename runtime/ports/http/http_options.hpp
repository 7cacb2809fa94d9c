// SPDX-License-Identifier: BSD-3-Clause
// What an HTTP gateway is given.
#pragma once

#include "runtime/base/sockets/byte_stream.hpp"
#include "runtime/base/sockets/host_filter.hpp"
#include "runtime/messages/answer_budget.hpp"
#include "runtime/ports/gateway/edge_backend.hpp"
#include "runtime/ports/http/http_page.hpp"

#include <chrono>
#include <string>
#include <vector>

namespace quorate {

/// Limits of the HTTP interface. What reaches one gets a clear error; nothing grows beyond.
struct http_options {
  std::string node = "n1";                 ///< this node's name, for answers
  edge_id edge{0};                         ///< of the node's client edges; in all tokens
  std::span<const http_page> pages = {};   ///< what it serves; outlive the gateway
  std::string_view open_page = {};         ///< this one needs no user, whatever its row says
  stream_factory streams = plain_streams;  ///< over accepted connections

  std::size_t connections_max = 4096;  ///< open connections; the next is told 503 and closed
  std::size_t streams_max = 2'048;     ///< event streams, of the connections; the next is told 503
  std::size_t turned_away_max = 64;    ///< of those beyond, that are told so; further ones are just closed
  std::size_t requests_in_flight_max =
      16'384;  ///< writes that the node works on, and reads; the next is told 429
  std::size_t request_bytes_max = 256ULL << 20;  ///< bodies of requests, coming in or in flight; beyond: 429
  /// Answers to reads, from before they are made until they are sent; beyond, a read is told 429. Shared with whoever
  /// makes them; null: the gateway's own, with answer_bytes_max.
  std::shared_ptr<answer_budget> answers = nullptr;
  std::size_t answer_bytes_max = answer_budget::bytes_max_default;
  std::size_t pipeline_max = 64;        ///< requests in flight on one connection; beyond, reading pauses
  std::size_t pipelined_reads_max = 8;  ///< of them, reads of the log; beyond, reading pauses
  std::size_t unsent_bytes_max = 256 * 1024;  ///< unsent bytes on one connection; beyond, reading pauses
  std::size_t header_bytes_max = 16 * 1024;   ///< header of one request; beyond: 431

  std::chrono::milliseconds slow_request{250};  ///< one that takes as long is reported
  double trace_ratio = 0;  ///< of the requests for the node whose callers do not say whether they are traced
  std::chrono::milliseconds answer_timeout{5'000};     ///< for a request that does not say ?timeout_ms=
  std::chrono::milliseconds handshake_timeout{5'000};  ///< until an encrypted connection is one
  std::chrono::milliseconds idle_timeout{60'000};      ///< a connection without requests is closed
  std::chrono::milliseconds request_timeout{
      10'000};  ///< from a request's first byte to its last; beyond: 408
  std::chrono::milliseconds write_timeout{
      10'000};  ///< for each 256 KiB that a client is to take off our hands
  /// A client that has taken nothing for so long, and has an answer waiting that is past its request's deadline, is
  /// closed.
  std::chrono::milliseconds unread_timeout{1'000};
  std::chrono::milliseconds linger_timeout{1'000};  ///< after the last answer, for the client to close
  std::chrono::milliseconds drain_timeout{3'000};   ///< on stop, for requests in flight
  host_filter hosts = {};                           ///< applies while access control is off
  std::string lineage = {};  ///< sent with every response once the cluster has been restored or recovered
  /// Larger requests and responses are converted on another thread. Lower it only if the pages and the
  /// backend may be used from there.
  std::size_t converted_aside_above = SIZE_MAX;
  bool repeats_reads =
      false;  ///< at `answer_bytes_max`, a read waits until its deadline before it is told 429
  /// With access control, the largest body that is read before its client is authenticated.
  std::size_t anonymous_body_bytes_max = 16 * 1024;
  /// See cross_origin.hpp. Each is written exactly as browsers send it.
  std::vector<std::string> allowed_origins = {};
};

}  // namespace quorate
