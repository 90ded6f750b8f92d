// Fuzz entry point: the JSON that kafka-reassign-partitions takes (plans, topics to move) and its list of brokers; a plan that can be
// executed comes back from its text.
#include <cstdint>
#include <span>

#include "base/bytes.h"
#include "base/check.h"
#include "cli/cluster/reassignment_plan.h"

using namespace cordwood;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view text = as_text(std::as_bytes(std::span(data, size)));
  (void)cli::parse_broker_list(text);
  const auto root = cli::parse_json_file({"plan.json", std::string(text)});
  if (!root) return 0;
  (void)cli::parse_topics_to_move(*root);
  const auto plan = cli::parse_reassignment_plan(*root);
  if (!plan || !cli::check_reassignment_plan(*plan, *root)) return 0;
  const auto written = cli::parse_json_file({"again.json", cli::reassignment_json(plan->assignment(), plan->directories)});
  CHECK(written.has_value(), "the plan is not written as JSON");
  const auto again = cli::parse_reassignment_plan(*written);
  CHECK(again && again->assignment() == plan->assignment(), "does not come back");
  return 0;
}
