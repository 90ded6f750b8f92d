// Names the partitions that a reading command was asked for but that its directories do not hold, so that a result
// for one broker is not taken for that of the whole topic.
#pragma once

#include <string>
#include <vector>

#include "datadir/data_directory.h"

namespace cordwood::offline {

// Returns a warning for each topic that lacks partitions. `choices` are the TOPIC arguments; none means all topics.
//
// The metadata log supplies the partitions and their brokers. Without one, only the gaps below a topic's highest
// partition are known. A partition directory that was given by its path causes no warning.
std::vector<std::string> describe_absent_partitions(const DataDirectory& data, const std::vector<std::string>& choices);

}  // namespace cordwood::offline
