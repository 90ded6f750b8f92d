// The changes of a state machine that the high watermark has not passed, as the steps that take them back.
//
// The same steps undo a write that fails and give readers the committed state of a key. A replay adds nothing.
// Thread safety: none; the shard's lock guards it. It must outlive the journals that it is given, and must not move.
#pragma once

#include <functional>
#include <list>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "broker/coordinator/journal.h"

namespace cordwood::broker::coordinator {

template <class Inverse>
class UncommittedChanges {
 public:
  using Inverses = std::list<Inverse>;                         // oldest first
  using ByKey = std::map<std::string, Inverses, std::less<>>;  // holds no empty lists

  // Keeps `inverse` until the journal's batch is committed. If the batch is undone instead, `undo(Inverse&)` runs.
  template <class Undo>
  void add(const std::string& key, Inverse inverse, Journal& journal, Undo undo) {
    if (journal.is_replay()) return;
    const auto entry = by_key_.try_emplace(key).first;
    const auto change = entry->second.insert(entry->second.end(), std::move(inverse));
    journal.on_commit([this, entry, change] { erase(entry, change); });
    journal.on_undo([this, entry, change, undo = std::move(undo)] {
      undo(*change);
      erase(entry, change);
    });
  }

  // Returns null if every change of `key` is committed.
  const Inverses* find(std::string_view key) const {
    const auto found = by_key_.find(key);
    return found == by_key_.end() ? nullptr : &found->second;
  }
  const ByKey& all() const { return by_key_; }

 private:
  void erase(typename ByKey::iterator entry, typename Inverses::iterator change) {
    entry->second.erase(change);
    if (entry->second.empty()) by_key_.erase(entry);
  }

  ByKey by_key_;
};

}  // namespace cordwood::broker::coordinator
