// Reads a schema registry's topic, usually _schemas, from the cluster that a console consumer is connected to.
// Thread safety: one thread, which is also the one that uses the session.
#pragma once

#include <optional>
#include <string>

#include "base/result.h"
#include "base/types.h"
#include "base/uuid.h"
#include "client/cluster.h"
#include "command/session.h"
#include "decoding/schemas/schema_feed.h"

namespace cordwood::cli {

class ClusterSchemas {
 public:
  // Does no I/O. `session` must outlive this object.
  ClusterSchemas(Session& session, client::ClusterOptions cluster, std::string topic);

  // A decoding::SchemaFeed. It joins no group, never creates the topic, and keeps no connection between calls.
  Result<void> add_new_records(decoding::SchemaRecordSink& sink);

 private:
  struct TopicEnd {
    Uuid topic_id;
    Offset end;
  };
  client::Outcome<TopicEnd> find_end() const;
  client::Outcome<client::Nothing> read_up_to(Offset end, decoding::SchemaRecordSink& sink);

  Session& session_;
  client::ClusterOptions cluster_;
  TopicPartition partition_;
  std::optional<Uuid> topic_id_;
  Offset next_{0};
};

}  // namespace cordwood::cli
