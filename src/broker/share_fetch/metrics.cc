#include "broker/share_fetch/metrics.h"

namespace cordwood::broker::share_fetch {

Metrics::Metrics(metrics::Registry& registry)
    : sessions(registry.add_gauge({"kafka_server_sharesessioncache_sharesessionscount", "Open share sessions.", {}})),
      session_partitions(registry.add_gauge(
          {"kafka_server_sharesessioncache_sharepartitionscount", "Partitions in all share sessions.", {}})),
      session_evictions(registry.add_counter({"kafka_server_sharesessioncache_sharesessionevictions_total",
                                              "Share sessions that ended because their connection closed.",
                                              {}})),
      fetches(registry.add_counter({"kafka_server_brokertopicmetrics_totalsharefetchrequests_total",
                                    "Share fetches. Each topic of a request counts.",
                                    {}})),
      failed_fetches(registry.add_counter({"kafka_server_brokertopicmetrics_failedsharefetchrequests_total",
                                           "Share fetches that failed. Each topic of a request counts.",
                                           {}})),
      acknowledgements(registry.add_counter({"kafka_server_brokertopicmetrics_totalshareacknowledgementrequests_total",
                                             "Requests with acknowledgements. Each topic of a request counts.",
                                             {}})),
      failed_acknowledgements(
          registry.add_counter({"kafka_server_brokertopicmetrics_failedshareacknowledgementrequests_total",
                                "Requests with acknowledgements that failed. Each topic of a request counts.",
                                {}})),
      expired_fetches(registry.add_counter({"kafka_server_delayedsharefetchmetrics_expires_total",
                                            "Share fetches that waited for their whole timeout.",
                                            {}})),
      acknowledged_records(registry.add_counter({"kafka_server_sharegroupmetrics_recordacknowledgements_total",
                                                 "Records that share consumers have acknowledged.",
                                                 {{"acktype", {"Accept", "Release", "Reject", "Renew"}}}})),
      lock_timeouts(registry.add_counter({"kafka_server_sharepartitionmetrics_acquisitionlocktimeout_total",
                                          "Records whose acquisition lock has timed out.",
                                          {}})) {}

}  // namespace cordwood::broker::share_fetch
