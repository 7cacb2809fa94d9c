// SPDX-License-Identifier: BSD-3-Clause
// The subcommands that start, signal and await a run, and report its tasks.
#include "runtime/cli/output.hpp"
#include "runtime/cli/verbs.hpp"
#include "runtime/cli/workflow_runs.hpp"
#include "runtime/encoding/user_text.hpp"

namespace quorate::cli {

namespace {

std::string json_string(const std::string& text) {
  return nlohmann::json(text).dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

std::string message_argument(const invocation& args, const std::string& name) {
  auto body = read_value(args.text(name));
  // A failed command earlier in a pipeline must not become a message with default fields.
  if (args.text(name) == "-" && body.find_first_not_of(" \t\r\n") == std::string::npos)
    throw std::invalid_argument{"standard input is empty: pass the message as JSON"};
  return body;
}

/// Returns an argument that becomes a part of a larger JSON body.
std::string json_argument(const invocation& args, const std::string& name) {
  const auto bytes = message_argument(args, name);
  static_cast<void>(parse_argument(name, bytes));
  // Writing it again could change its numbers.
  return std::string{*encoding::user_text(bytes)};
}

/// Repeats a request that `make` builds for a wait of so many milliseconds while it is pending. Nothing after --timeout.
std::optional<reply> await_workflow(const invocation& args,
                                    const std::function<request(const std::string&)>& make) {
  constexpr std::uint64_t wait_ms_max = 50'000;
  constexpr std::uint64_t margin_ms = 2'000;
  auto settings = workflow_settings(args);
  // The node must report that the run is pending before this client gives up on it.
  for (auto left_ms = std::exchange(settings.timeout_ms, settings.timeout_ms + margin_ms); left_ms > 0;) {
    const auto wait_ms = std::min(left_ms, wait_ms_max);
    left_ms -= wait_ms;
    auto response = ask_workflow(args, settings, make(std::to_string(wait_ms)));
    if (response.status != 202)
      return response;
  }
  return std::nullopt;
}

int run_workflow_start(const invocation& args) {
  const auto response = ask_workflow(
      args, workflow_settings(args),
      {"POST", args.has("--join-existing") ? "?join_existing=true" : "", message_argument(args, "body")});
  if (!parse_object(response.body).value("started", true))
    print_note("the key has a run already, which keeps its input");
  print_result(args.as_json(), response, "key");
  return done;
}

int run_workflow_signal(const invocation& args) {
  const auto starts = args.has("--start");
  const auto body = starts ? R"({"input":)" + json_argument(args, "--start") + R"(,"signal":)" +
                                 json_argument(args, "body") + '}'
                           : message_argument(args, "body");
  if (args.has("--idempotency-key") && args.text("--idempotency-key").empty())
    throw std::invalid_argument{"--idempotency-key is empty"};
  const auto key = args.has("--idempotency-key") ? args.text("--idempotency-key") : random_key();
  const auto response = await_workflow(args, [&](const std::string& wait_ms) {
    const auto query = parameters({{"start", starts ? "true" : ""}, {"timeout_ms", wait_ms}});
    return request{
        "POST", "/signals/" + args.segment("signal") + query, body, {{"Idempotency-Key", key}}, true};
  });
  if (!response)
    throw unanswered{"the run has the signal, but has not responded within --timeout; to wait longer, repeat "
                     "the command with "
                     "--idempotency-key=" +
                     shell_word(key)};
  if (const auto object = parse_object(response->body); object.contains("response") && !args.as_json())
    print_json(object["response"].dump());
  else
    print_result(args.as_json(), *response, "key");
  return done;
}

int run_workflow_result(const invocation& args) {
  const auto response = await_workflow(args, [&](const std::string& wait_ms) {
    return request{.target = "/result" + run_query(args.text("key"), {{"timeout_ms", wait_ms}}),
                   .long_answer = true};
  });
  if (!response) {
    const auto run = parse_object(
        ask_workflow(args, workflow_settings(args), {.target = "/run" + run_query(args.text("key"), {})})
            .body);
    throw unanswered{text_of(run, "status") == "stopped"
                         ? "the run has stopped, and waits for `quorate workflow retry`: " +
                               text_of(run, "reason")
                         : "the run has not ended within --timeout; see `quorate workflow show`"};
  }
  const auto end = parse_object(response->body);
  if (args.as_json())
    print_json(response->body);
  if (text_of(end, "status") != "completed")
    throw std::runtime_error{"the run has ended as " + text_of(end, "status") +
                             (end.contains("reason") ? ": " + text_of(end, "reason") : "")};
  if (!args.as_json() && end.contains("result"))
    print_json(end["result"].dump());
  else if (!args.as_json() && end.contains("result_base64"))
    print_note("the result has no JSON form; --json prints its bytes");
  return done;
}

/// Sends a worker's report. `field` is the JSON after the token.
reply report_task(const invocation& args, const std::string& field) {
  const auto body = R"({"task":)" + json_string(args.text("token")) + field + '}';
  return ask_workflow(args, workflow_settings(args), {"POST", "/tasks", body});
}

int run_workflow_heartbeat(const invocation& args) {
  const auto progress = args.has("--progress") ? R"("progress":)" + json_string(args.text("--progress")) : "";
  const auto response = report_task(args, R"(,"heartbeat":{)" + progress + '}');
  const auto state = parse_object(response.body);
  if (args.as_json())
    print_json(response.body);
  if (state.value("abandoned", false) || state.value("cancelled", false))
    throw std::runtime_error{"the run has cancelled the task, or no longer waits for this attempt"};
  return done;
}

int finish_task(const invocation& args, const std::string& field) {
  const auto response = report_task(args, field);
  if (args.as_json())
    print_json(response.body);
  return done;
}

int run_workflow_complete(const invocation& args) {
  return finish_task(args, args.has("result") ? R"(,"result":)" + json_argument(args, "result") : "");
}

int run_workflow_fail(const invocation& args) {
  return finish_task(args, (args.has("--final") ? R"(,"rejection":)" : R"(,"failure":)") +
                               json_string(args.text("reason")));
}

}  // namespace

void add_workflow_message_commands(command& group) {
  const auto name = text_value("workflow", "Name of the workflow");
  const auto key = text_value("key", "Key of the run");
  const auto body = text_value("body", "The message as JSON, or - for standard input").required();
  group.add_data(
      "start", "Start a run unless its key has one, and print the key",
      R"(quorate workflow start checkout '{"order":"o1"}')",
      {name.required(), body, flag("--join-existing", "Also succeed if the key's run has another input")},
      run_workflow_start);
  group.add_data(
      "signal", "Send a signal to a run, and print its response or the key",
      R"(quorate workflow signal checkout Pay '{"order":"o1"}')",
      {name.required(), text_value("signal", "Name of the signal's type").required(), body,
       text_value("--start", "Input as JSON, which starts the run if its key has none"),
       text_value("--idempotency-key", "Makes it safe to repeat the command, which gets the same response")},
      run_workflow_signal);
  group.add_data("result", "Wait for a run to end, and print its result as JSON",
                 "quorate workflow result checkout o1 --timeout=10m", {name.required(), key.required()},
                 run_workflow_result);
  const auto token = text_value("token", "Token of the task's attempt").required();
  group.add_data("heartbeat", "Report that a task's attempt is alive, and fail if it should stop",
                 R"(quorate workflow heartbeat checkout "$TOKEN" --progress=50)",
                 {name.required(), token, text_value("--progress", "Text for the next attempt")},
                 run_workflow_heartbeat);
  group.add_data(
      "complete", "Give a task its result", R"(quorate workflow complete checkout "$TOKEN" 42)",
      {name.required(), token, text_value("result", "The result as JSON, or - for standard input")},
      run_workflow_complete);
  group.add_data("fail", "Report that a task's attempt has failed",
                 R"(quorate workflow fail checkout "$TOKEN" "no stock")",
                 {name.required(), token, text_value("reason", "Text that the run gets").required(),
                  flag("--final", "Fail the task without another attempt")},
                 run_workflow_fail);
}

}  // namespace quorate::cli
