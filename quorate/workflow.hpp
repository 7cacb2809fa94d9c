// SPDX-License-Identifier: BSD-3-Clause
// Turns a function into a workflow, which survives crashes, restarts and upgrades.
//
//   struct checkout {
//     std::string run(const Place& place, quorate::flow& flow) const;  // see quorate/flow.hpp
//     static std::string key(const Place& place);                      // names the run; also for each signal
//     static std::string key(const Pay& pay);
//     using signals = quorate::messages<Pay>;                          // optional: what `receive` takes; see also awaited_signal
//     static constexpr std::uint32_t version = 1;                      // optional, see flow::version
//     static constexpr std::string_view keyspace = "orders";           // optional, as for an actor
//     using internal = quorate::messages<>;                            // optional: clients cannot send these
//   };
//   auto orders = quorate::make_workflow<checkout>("checkout");
//
// The result is a replicated actor, so it goes wherever those of `replicate` go, and each run is one of its entities.
// A `rejection` ends the run as failed, or refuses the start if it comes before the first wait. Any other exception, a failed
// step that the function has not examined, or a replay that differs from the journal, stops the run until an operator retries it. Workflows need feature level 8.
#pragma once

#include "actors/hash.hpp"
#include "quorate/flow.hpp"
#include "quorate/replicate.hpp"

namespace quorate {

namespace detail {

template <class Message, class Flow>
concept signal_of = is_among<Message>(member_messages<signals_member, Flow>{});

/// Has the `type` of the response if the list has an awaited_signal for Signal.
template <class Signal, class List>
struct listed_response {};
template <class Signal, class First, class... Rest>
struct listed_response<Signal, messages<First, Rest...>> : listed_response<Signal, messages<Rest...>> {};
template <class Signal, class Response, class... Rest>
struct listed_response<Signal, messages<awaited_signal<Signal, Response>, Rest...>>
    : std::type_identity<Response> {};

template <class Listed>
void add_response_type([[maybe_unused]] workflow_definition& definition) {
  if constexpr (signal_traits<Listed>::is_awaited)
    definition.response_types.emplace(message_name<sent_signal_t<Listed>>(),
                                      result_name<typename signal_traits<Listed>::response>());
}

}  // namespace detail

/// The class of a workflow's actor. Name it to start or signal a run from an actor, or to follow its events:
///   state.send<quorate::workflow<checkout>>("checkout", Pay{order});
template <class Flow>
struct workflow : Flow {
  workflow(Flow instance, std::shared_ptr<const workflow_definition> definition)
      : Flow(std::move(instance)), definition_(std::move(definition)) {}

  /// Starts a run unless the key has one, and returns whether it did. It rejects another input than that run had.
  bool on(const detail::input_t<Flow>& /*input*/, state& rows) const {  // NOLINT(modernize-use-nodiscard)
    return start_run(*definition_, rows.call_);
  }
  /// Rejects the signal if the key has no run, or that has ended.
  template <detail::signal_of<Flow> Signal>
  void on(const Signal& /*signal*/, state& rows) const {
    signal_run(*definition_, rows.call_, message_name<Signal>());
  }
  /// The same for an awaited_signal. A handle or an asking actor gets the run's response.
  template <class Signal, class Response = typename detail::listed_response<
                              Signal, detail::member_messages<detail::signals_member, Flow>>::type>
  detail::later_response<Response> on(const Signal& /*signal*/,
                                      state& rows) const {  // NOLINT(modernize-use-nodiscard)
    return {signal_run(*definition_, rows.call_, message_name<Signal>())};
  }

private:
  std::shared_ptr<const workflow_definition> definition_;
};

namespace detail {

template <class Flow, class... Signals>
replicated_actor define_workflow(std::string name, Flow instance, messages<Signals...>,
                                 bool is_schedule = false) {
  using input = input_t<Flow>;
  using result = result_t<Flow>;
  static_assert(
      requires(const input& first, const sent_signal_t<Signals>&... signals) {
        Flow::key(first);
        (static_cast<void>(Flow::key(signals)), ...);
      },
      "quorate: a workflow needs a static `key` for its input and for each signal");
  static_assert(!is_among<input>(messages<sent_signal_t<Signals>...>{}),
                "quorate: a workflow's input cannot be one of its signals");
  const auto run = [instance](std::string_view bytes, flow_steps& steps) {
    const auto given = decode_or_throw<input>(bytes, "the stored input", steps.allows_missing_fields());
    typename run_signature<decltype(&Flow::run)>::steps own{steps};
    if constexpr (std::is_void_v<result>) {
      instance.run(given, own);
      return std::string{};
    } else {
      return encode_value(instance.run(given, own));
    }
  };
  const auto definition = std::make_shared<workflow_definition>(workflow_definition{
      message_name<input>(), result_name<result>(), {message_name<sent_signal_t<Signals>>()...}, run});
  (add_response_type<Signals>(*definition), ...);
  definition->is_schedule = is_schedule;
  definition->digest_of_input = [](std::string_view bytes) {
    const encoding_scope sparse{omission::all_defaults};
    return decode_compatible<input>(bytes).transform(
        [](const input& given) { return hash_bytes(0, encode_value(given)) | 1U; });
  };
  definition->knows_input = [](std::string_view bytes) {
    return decode_compatible<input>(bytes, known_fields_only).has_value();
  };
  replicated_actor actor =  // NOLINT(cppcoreguidelines-slicing): the derived class has no data
      replicate<workflow<Flow>, input, sent_signal_t<Signals>...>(std::move(name),
                                                                  {std::move(instance), definition});
  definition->key_of_input = actor.find(definition->input_type)->key_of;
  actor.result_shape = type_of<result>;
  static_cast<void>(is_event_type<&run_ended_name>);
  add_workflow_handlers(actor, definition);
  return actor;
}

}  // namespace detail

/// Defines the workflow `name`, which follows the rules for an actor's name. Members of `instance` are constant
/// configuration, and must be equal on all nodes.
template <class Flow>
[[nodiscard]] replicated_actor make_workflow(std::string name, Flow instance = {}) {
  return detail::define_workflow(std::move(name), std::move(instance),
                                 detail::member_messages<detail::signals_member, Flow>{});
}

}  // namespace quorate
