#include "broker/simulation/journal.h"

#include <algorithm>
#include <array>

namespace cordwood::broker::simulation {

std::string Journal::Entry::to_string() const {
  constexpr std::array kSeverityNames = {"DEBUG", "INFO", "WARN", "ERROR"};
  const std::string time = fmt::format("{:3}.{:03}", elapsed.value / 1000, elapsed.value % 1000);
  if (!severity) return fmt::format("{} -- {}", time, text);
  return fmt::format("{} {} {} {}", time, source, kSeverityNames.at(static_cast<std::size_t>(*severity)), text);
}

void Journal::add(std::string source, std::optional<Severity> severity, std::string text) {
  entries_.push_back({scheduler_.elapsed(), std::move(source), severity, std::move(text)});
  if (sink_ != nullptr) sink_->write(severity.value_or(Severity::info), entries_.back().to_string());
}

std::size_t Journal::count(std::string_view part) const {
  const auto matches = [part](const Entry& entry) { return entry.to_string().contains(part); };
  return static_cast<std::size_t>(std::ranges::count_if(entries_, matches));
}

std::string Journal::tail(std::size_t max_entries) const {
  std::string text;
  for (std::size_t i = entries_.size() - std::min(entries_.size(), max_entries); i < entries_.size(); ++i) {
    text += entries_[i].to_string() + "\n";
  }
  return text;
}

}  // namespace cordwood::broker::simulation
