// The schemas in the topic of Confluent's Schema Registry or of Karapace, which write the same records.
//
// A deleted schema stays usable for as long as its record is in the topic, because records that were written with it
// may still exist. Deletion only affects which version of a subject is the latest.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "base/clock.h"
#include "decoding/schemas/lookup_throttle.h"
#include "decoding/schemas/schema_feed.h"
#include "decoding/schemas/schema_store.h"

namespace cordwood::decoding {

class TopicStore final : public SchemaStore, private SchemaRecordSink {
 public:
  // `topic` appears in messages. find() first reads the new records from `feed`, unless it is throttled.
  TopicStore(std::string topic, SchemaFeed feed, const Clock& clock);

  Found find(const SchemaId& id, std::string_view subject) override;
  Found find_reference(const SchemaReference& reference) override;

 private:
  struct Registration {
    Found document;                               // an error if the record's schema is unusable
    std::set<std::string, std::less<>> subjects;  // without their context
  };
  struct Version {
    Found document;
    bool is_deleted = false;
  };
  using Contexts = std::map<std::string, Registration>;  // the default context is "", and so comes first

  void add(std::optional<BytesView> key, std::optional<BytesView> value) override;
  void clear() override;

  // Returns false if it was throttled.
  bool refresh();
  // Returns the stored document, which the subjects of one id share.
  Found remember(const SchemaId& id, const std::string& subject, Found document);
  void mark_deleted(const std::string& subject, std::int32_t first_version, std::int32_t last_version);

  std::string topic_;
  SchemaFeed feed_;
  const Clock& clock_;
  LookupThrottle throttle_;
  std::optional<Error> feed_error_;  // of the last refresh
  std::map<SchemaId, Contexts> ids_;
  std::map<std::string, std::map<std::int32_t, Version>> subjects_;
  std::size_t bytes_ = 0;  // of all records that were taken
};

}  // namespace cordwood::decoding
