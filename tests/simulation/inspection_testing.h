// Views into a simulated cluster that cluster_test and simulation_test share.
#pragma once

#include "base/bytes.h"
#include "broker/simulation/journal.h"
#include "storage/log/partition_log.h"

namespace cordwood::broker::simulation {

// Prints the journal's entries as they are written, if CORDWOOD_SIMULATION_LOG is set.
void print_journal_on_request(Journal& journal);

// About a megabyte of batches, from the one that holds `from`.
Result<ByteVector> read_batches(const storage::PartitionLog& log, Offset from, storage::ReadLimit limit);
// All local batches of a log, from its local start to its log end.
ByteVector read_whole_log(const storage::PartitionLog& log);
Result<ByteVector> try_read_whole_log(const storage::PartitionLog& log);

}  // namespace cordwood::broker::simulation
