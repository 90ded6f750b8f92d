#include "broker/replication/log_failures.h"

#include "broker/storage_errors.h"

namespace cordwood::broker {

void LogFailures::report(const storage::PartitionLog& log, const Error& error) {
  if (takes_directory_offline(error.code)) {
    logs_.mark_offline(io::Path(io::parent_of(log.directory())), error);
  } else if (error.code != Errc::closed) {
    return;
  }
  check_directories_();
}

}  // namespace cordwood::broker
