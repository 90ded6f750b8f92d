// cli/support/print_metrics.h — --print-metrics of the perf tests: what our client counts, under the names that Kafka's has for
// it.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "client/metrics.h"

namespace cordwood::cli {

// By "group:name". The average and the largest of nothing are NaN.
using NamedMetrics = std::map<std::string, double>;

NamedMetrics named_metrics(const client::ProducerMetrics& metrics);
NamedMetrics named_metrics(const client::ConsumerMetrics& metrics);
NamedMetrics named_metrics(const client::ShareConsumerMetrics& metrics);

// Kafka's table, with the empty line before it.
std::string metrics_table(const NamedMetrics& metrics, std::string_view client_id);
// One line: {"event":"metrics","group:name":1.5,…}, with null for NaN.
std::string metrics_json(const NamedMetrics& metrics);

}  // namespace cordwood::cli
