// The logs of all simulated nodes, and notes about faults, in the order of virtual time.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/log.h"
#include "base/types.h"
#include "broker/simulation/scheduler.h"

namespace cordwood::broker::simulation {

class Journal {
 public:
  struct Entry {
    DurationMs elapsed;
    std::string source;                // "broker1", "controller", or empty for a note
    std::optional<Severity> severity;  // absent for a note
    std::string text;

    std::string to_string() const;
  };

  explicit Journal(const Scheduler& scheduler) : scheduler_(scheduler) {}

  void note(std::string text) { add("", std::nullopt, std::move(text)); }
  void add(std::string source, std::optional<Severity> severity, std::string text);
  // Also writes each later entry to `sink`, which must outlive the journal.
  void copy_to(Logger& sink) { sink_ = &sink; }

  const std::vector<Entry>& entries() const { return entries_; }
  // The number of entries whose line contains `part`.
  std::size_t count(std::string_view part) const;
  // The last `max_entries` entries, one per line.
  std::string tail(std::size_t max_entries) const;

 private:
  const Scheduler& scheduler_;
  std::vector<Entry> entries_;
  Logger* sink_ = nullptr;
};

// The logger of one node.
class JournalLogger final : public Logger {
 public:
  JournalLogger(Journal& journal, std::string source) : journal_(journal), source_(std::move(source)) {}
  void write(Severity severity, std::string_view line) override { journal_.add(source_, severity, std::string(line)); }

 private:
  Journal& journal_;
  std::string source_;
};

}  // namespace cordwood::broker::simulation
