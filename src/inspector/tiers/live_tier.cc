#include "inspector/tiers/live_tier.h"

#include <fmt/format.h>

#include <string>
#include <utility>

#include "broker/tiering/reads/remote_reads.h"
#include "broker/tiering/remote_log_manager.h"
#include "inspector/tiers/tier_at.h"
#include "storage/log/tiering/log_tiering.h"

namespace cordwood::inspector {
namespace {

namespace tiering = broker::tiering;

Result<void> query_live_catalog(const tiering::RemoteLogManager& manager, const remote_log::TopicIdPartition& name,
                                const remote_log::CatalogQuery& query) {
  const tiering::CatalogState state = manager.catalogs().query(name, query);
  if (state == tiering::CatalogState::ready) return {};
  const std::optional<tiering::TieringStatus> status = manager.status(name);
  const std::string cause = status && status->last_error ? ": " + status->last_error->message : "";
  if (state == tiering::CatalogState::loading) {
    return Error{Errc::closed, "the broker is still loading the list of remote segments" + cause};
  }
  return Error{Errc::io, fmt::format("the broker cannot use {}{}", broker::kRemoteLogMetadataTopic, cause)};
}

}  // namespace

std::shared_ptr<const TierAt> live_tier_of(const broker::View& view, const storage::PartitionLog& log, Uuid topic_id,
                                           StoreCalls& calls) {
  if (!log.tiering().is_tiered()) return nullptr;
  Error switched_off{Errc::io, "this broker has no remote storage settings"};
  TierAt tier{.catalog = [switched_off](const remote_log::CatalogQuery&) -> Result<void> { return switched_off; },
              .history = {log.epochs(), Offset{INT64_MAX}},
              .log_start = log.log_start_offset(),
              .store = switched_off,
              .calls = &calls};
  if (tiering::RemoteLogManager* manager = view.remote_logs()) {
    const remote_log::TopicIdPartition name{topic_id, log.partition()};
    tier.catalog = [manager, name](const remote_log::CatalogQuery& query) {
      return query_live_catalog(*manager, name, query);
    };
    tier.store = TierStore{manager->store().location(), {std::shared_ptr<void>(), &manager->reads().reader()}};
    if (std::optional<tiering::TieringStatus> status = manager->status(name)) {
      tier.is_follower = !status->is_leader;
      if (status->catalog == tiering::CatalogState::ready) tier.last_error = std::move(status->last_error);
    }
  }
  return std::make_shared<const TierAt>(std::move(tier));
}

std::optional<std::int64_t> live_remote_bytes(const broker::View& view, const storage::PartitionLog& log,
                                              Uuid topic_id) {
  const tiering::RemoteLogManager* manager = view.remote_logs();
  std::optional<std::int64_t> size;
  if (manager == nullptr || !log.tiering().is_tiered()) return size;
  manager->catalogs().query({topic_id, log.partition()},
                            [&](const remote_log::PartitionCatalog& catalog) { size = catalog.totals().size.value; });
  return size;
}

}  // namespace cordwood::inspector
