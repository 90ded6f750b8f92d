// What the background tasks of tiered storage work with. All of it outlives the control thread and the pools.
#pragma once

#include <stop_token>

#include "base/io_pool.h"
#include "broker/common/service_environment.h"
#include "broker/config.h"
#include "broker/replication/log_failures.h"
#include "broker/tiering/control_thread.h"
#include "broker/tiering/failure_log.h"
#include "broker/tiering/metadata/catalog_log.h"
#include "broker/tiering/metadata/replayed_catalog.h"
#include "broker/tiering/tasks/store_pool.h"
#include "broker/tiering/tiering_metrics.h"
#include "broker/tiering/transfer_quota.h"
#include "remote_log/layouts/segment_store.h"
#include "remote_log/shared_store_mark.h"
#include "storage/manager/log_manager.h"

namespace cordwood::broker::tiering {

struct TaskContext {
  const ServiceEnvironment& env;
  const ControlThread& control;
  IoPool& disk;  // for work on local logs, which must not wait for a pool that a hung store has filled
  storage::LogManager& logs;
  LogFailures& log_failures;
  remote_log::SegmentStore& store;
  ReplayedCatalog& catalog;
  const TieringMetrics& metrics;
  std::stop_token stopping;  // requested when the broker stops

  // Only the control thread uses these.
  CatalogLog& catalog_log;
  StorePool& copiers;
  StorePool& expirers;
  TransferQuota& quota;
  FailureLog& failures;

  remote_log::SharedStoreMark shared_store;
};

}  // namespace cordwood::broker::tiering
