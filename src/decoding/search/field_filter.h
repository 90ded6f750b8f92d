// Selects records by the fields of their decoded keys and values. docs/guide/decoding.md has the full syntax.
//
//   customer.id=17    items.sku=A-1    items[0].price>=9.90    "a.b".c!=null    key:id=17    created<2026-01-31
//
// Thread safety: immutable and cheap to copy, so threads can share one.
#pragma once

#include <memory>
#include <span>
#include <string>
#include <vector>

#include "base/result.h"
#include "decoding/decoder.h"
#include "decoding/search/verdict.h"

namespace cordwood::decoding {

struct FieldCondition;

class FieldFilter {
 public:
  // Matches every record.
  FieldFilter() = default;

  // A record must meet all of the conditions. Fails with Errc::invalid and a message that quotes the bad one.
  static Result<FieldFilter> parse(std::span<const std::string> conditions);

  bool empty() const { return conditions_ == nullptr; }

  // Plain text and null have no fields, so they do not match. Other bytes that cannot be decoded are undecodable.
  // Avro with its schema needs no allocation, unless the compared field is a time, a decimal or bytes.
  SearchOutcome match(DecoderSession& session, const RecordData& record) const;

 private:
  std::shared_ptr<const std::vector<FieldCondition>> conditions_;
};

}  // namespace cordwood::decoding
