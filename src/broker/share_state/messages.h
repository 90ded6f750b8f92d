// Converts between commands and the messages of the five share coordinator APIs. They all have the same layout, and
// their entries differ only in which fields of PartitionState they carry.
#pragma once

#include "broker/share_state/batches.h"
#include "broker/share_state/command.h"

namespace cordwood::broker::share_state {

// `Entry` is the type of one partition in a request or a response.
template <class Entry>
PartitionState state_in_entry(const Entry& entry) {
  PartitionState state;
  if constexpr (requires { entry.state_epoch; }) state.state_epoch = entry.state_epoch;
  if constexpr (requires { entry.leader_epoch; }) state.leader_epoch = entry.leader_epoch;
  if constexpr (requires { entry.start_offset; }) state.start_offset = Offset{entry.start_offset};
  if constexpr (requires { entry.delivery_complete_count; }) {
    state.delivery_complete_count = entry.delivery_complete_count;
  }
  if constexpr (requires { entry.state_batches; }) state.batches = from_wire_batches(entry.state_batches);
  return state;
}

template <class Entry>
void put_state_in_entry(const PartitionState& state, Entry& entry) {
  if constexpr (requires { entry.state_epoch; }) entry.state_epoch = state.state_epoch;
  if constexpr (requires { entry.leader_epoch; }) entry.leader_epoch = state.leader_epoch;
  if constexpr (requires { entry.start_offset; }) entry.start_offset = state.start_offset.value;
  if constexpr (requires { entry.delivery_complete_count; }) {
    entry.delivery_complete_count = state.delivery_complete_count;
  }
  if constexpr (requires { entry.state_batches; }) to_wire_batches(state.batches, entry.state_batches);
}

}  // namespace cordwood::broker::share_state
