// offline/query/record_printer.h — a record as a line of text, JSON or CSV, or as its value's bytes.
#pragma once

#include <string>

#include "base/types.h"
#include "datadir/rendering.h"
#include "datadir/transaction_outcomes.h"
#include "offline/query/decoded_search.h"
#include "record/batch.h"
#include "record/record.h"

namespace cordwood::offline {

enum class RecordForm { text, json, csv, raw };

struct PrintSettings {
  RecordForm form = RecordForm::text;
  ByteForm keys = ByteForm::text;
  ByteForm values = ByteForm::text;
  bool decode_internal = true;  // records of internal topics as what they say
  bool guard_formulas = true;   // CSV: put ' before text that a spreadsheet would evaluate
  bool for_terminal = false;    // CSV and raw: escape control characters, as the other forms always do
  bool escape_binary = true;    // CSV: escape a key or value that has NUL or is not UTF-8, so that the file stays text
};

// The parts of a record that its CSV line does not show as they are. All are false for the other forms.
struct CsvLimits {
  bool has_binary_key = false;
  bool has_binary_value = false;
  bool has_headers = false;
};

// Null for a part that is to be printed as it is stored.
struct DecodedParts {
  const DecodedPart* key = nullptr;
  const DecodedPart* value = nullptr;
};

std::string_view csv_heading();
// `batch` is null for messages of the formats before batches.
CsvLimits print_record(std::string& out, const PrintSettings& settings, const TopicPartition& partition,
                       const record::BatchHeader* batch, const record::RecordView& record, TransactionOutcome outcome,
                       DecodedParts parts);

}  // namespace cordwood::offline
