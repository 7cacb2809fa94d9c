// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/ports/http/pages/surveys.hpp"

#include "runtime/ports/gateway/edge_backend.hpp"
#include "runtime/ports/http/pages/pages.hpp"

namespace quorate::pages {

namespace {

/// `start` takes the arguments of survey_backend::survey, without the topic.
template <class Start>
page_result survey_call(Start start, const page_request& asked, const edge_backend& node) {
  if (node.surveys == nullptr)
    return error_answer(errc::not_founded, {});
  own_request call{{}, [](std::string_view body) { return http_answer{.body = std::string{body}}; }};
  call.request.kind = request_kind::read;
  call.run = std::bind_front(std::move(start),
                             survey_client{asked.who, secret_text{std::string{asked.fields.authorization}}});
  return call;
}

page_result survey_of(survey_topic topic, const page_request& asked, const edge_backend& node) {
  return survey_call(std::bind_front(&survey_backend::survey, node.surveys, topic), asked, node);
}

}  // namespace

page_result get_doctor(const page_request& asked, const edge_backend& node) {
  return survey_of(survey_topic::findings, asked, node);
}

std::optional<page_result> survey_if_asked(survey_topic topic, const page_request& asked,
                                           const edge_backend& node) {
  auto is_for_all = false;
  if (const auto wrong = asked.query.read_flag("all_nodes", is_for_all))
    return bad_parameter(*wrong);
  if (!is_for_all)
    return std::nullopt;
  return survey_of(topic, asked, node);
}

page_result relay_to_others(const std::string& target, const std::function<void()>& execute_here,
                            const page_request& asked, const edge_backend& node) {
  const auto start = [=, surveys = node.surveys](const survey_client& client,
                                                 const survey_backend::callback& done) {
    surveys->relay(target, client, [=](const client_reply& reply) {
      done(reply);
      if (reply.code == errc::ok)
        execute_here();
    });
  };
  return survey_call(start, asked, node);
}

}  // namespace quorate::pages
