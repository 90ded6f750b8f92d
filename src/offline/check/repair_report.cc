#include "offline/check/repair_report.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>

#include "storage/directory_files.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::offline {
namespace {

std::string describe_loss(const storage::LostOffsets& lost, const storage::Salvage& salvage) {
  if (!lost.end) return fmt::format("offsets from {} on are lost", lost.first);
  const auto is_inside = [&](const storage::SalvagedRun& run) {
    return run.first_offset >= lost.first && run.first_offset < *lost.end;
  };
  const bool gets_batches = std::ranges::any_of(salvage.segments, [&](const storage::SalvagedSegment& segment) {
    return std::ranges::any_of(segment.runs, is_inside);
  });
  const Offset last{lost.end->value - 1};
  return fmt::format(
      "{} lost{}",
      last == lost.first ? fmt::format("offset {} is", last) : fmt::format("offsets {} to {} are", lost.first, last),
      gets_batches ? "" : ", which leaves a gap in the log");
}

}  // namespace

void RepairReport::add(const io::Path& directory, std::string_view text, const std::function<void(JsonLine&)>& fields) {
  std::string json;
  JsonLine line(json);
  line.text("directory", directory);
  fields(line);
  line.text("says", text);
  line.end();
  json_lines_ += json;
  if (format_ == Format::json) {
    session_.out.write(json);
  } else {
    session_.out.print("{}: {}\n", directory, text);
  }
}

void RepairReport::fail(const io::Path& place, const Error& error) {
  has_failed_ = true;
  session_.err.print("cordwood repair: {}: {}\n", place, error.message());
}

void RepairReport::print_summary(const RepairTotals& totals) {
  if (format_ == Format::json) return;
  std::string text = counted(totals.checked_partitions, "partition") + ": ";
  if (totals.repaired_partitions + totals.repaired_checkpoints == 0) {
    text += has_failed_ || totals.left_to_broker > 0 ? "nothing was repaired" : "no corruption found";
  } else {
    std::string what = totals.repaired_partitions > 0 ? fmt::format("{}", totals.repaired_partitions) : std::string();
    if (totals.repaired_checkpoints > 0)
      what += (what.empty() ? "" : " and ") + counted(totals.repaired_checkpoints, "checkpoint file");
    text += fmt::format("{} {}; {}", what, totals.is_dry_run ? "would be repaired" : "repaired",
                        totals.has_lost ? "unreadable data is lost (see above)" : "no data is lost");
  }
  if (totals.left_to_broker > 0)
    text += fmt::format("; {} left to the broker", counted(totals.left_to_broker, "replica is", "replicas are"));
  if (has_failed_) text += "; some problems remain (see the errors)";
  session_.out.print("{}\n", text);
  if (totals.has_marked) {
    session_.err.print(
        "cordwood repair: start the broker. If it then reports that no replica has the records, stop it "
        "and run `cordwood repair --accept-loss`\n");
  }
  if (totals.is_dry_run) session_.err.print("cordwood repair: nothing was changed (--dry-run)\n");
}

void RepairReport::add_findings(const storage::PartitionRepair& plan) {
  const io::Path& directory = plan.directory;
  for (const storage::CheckFinding& finding : plan.check.findings) {
    if (finding.weight != storage::CheckFinding::Weight::damage) continue;
    add(directory, storage::describe(finding, storage::Describe::finding), [&](JsonLine& line) {
      line.text("action", "found")
          .text("file", finding.file)
          .text("finding", storage::to_string(finding.finding))
          .text("why", finding.why);
    });
  }
}

void RepairReport::add_plan(const storage::PartitionRepair& plan) {
  const io::Path& directory = plan.directory;
  if (!plan.half_done.empty()) {
    add(directory,
        fmt::format("completing an interrupted compaction ({})",
                    counted(static_cast<std::int64_t>(plan.half_done.size()), "file")),
        [&](JsonLine& line) {
          line.text("action", "complete").number("files", static_cast<std::int64_t>(plan.half_done.size()));
        });
  }
  for (const storage::LeftOut& out : plan.salvage.left_out) {
    const std::string file = storage::segment_file_name(out.file, storage::kLogSuffix);
    const std::string what = out.batches == 0 ? std::string("they cannot be read")
                                              : fmt::format(
                                                    "{} intact batches with offsets between {} and {} do not fit "
                                                    "into the log's offset order",
                                                    out.batches, *out.first_offset, *out.last_offset);
    add(directory, fmt::format("{}: bytes {} to {} are dropped: {}", file, out.start, out.end, what),
        [&](JsonLine& line) {
          line.text("action", "leave-out")
              .text("file", file)
              .number("position", out.start.value)
              .number("bytes", (out.end - out.start).value)
              .number("batches", out.batches);
        });
  }
  for (const storage::LostOffsets& lost : plan.salvage.lost) {
    add(directory, describe_loss(lost, plan.salvage), [&](JsonLine& line) {
      line.text("action", "lose").number("first_offset", lost.first.value);
      line.optional("end_offset", lost.end ? std::optional(lost.end->value) : std::nullopt);
    });
  }
  for (const storage::SalvagedSegment& segment : plan.salvage.segments) {
    if (!segment.is_as_it_was) add_segment(plan, segment);
  }
  for (const std::string& name : plan.set_aside) {
    const bool again = std::ranges::binary_search(plan.made_anew, name);
    add(directory, fmt::format("{}: {}", name, again ? "rebuilt" : "deleted"),
        [&](JsonLine& line) { line.text("action", again ? "make-anew" : "remove").text("file", name); });
  }
  for (const std::string& name : plan.made_anew) {
    if (std::ranges::binary_search(plan.set_aside, name)) continue;
    add(directory, fmt::format("{}: created", name),
        [&](JsonLine& line) { line.text("action", "make").text("file", name); });
  }
}

void RepairReport::add_segment(const storage::PartitionRepair& plan, const storage::SalvagedSegment& segment) {
  const std::string file = storage::segment_file_name(segment.base, storage::kLogSuffix);
  std::string text = fmt::format("{}: rewritten with {} bytes", file, segment.size());
  std::string runs = "[";
  for (const storage::SalvagedRun& run : segment.runs) {
    if (run.added) continue;
    const std::string source = storage::segment_file_name(run.file, storage::kLogSuffix);
    text += fmt::format("; keeps bytes {} to {}{} (offsets {} to {}, {})", run.start, run.end,
                        run.file == segment.base ? "" : " of " + source, run.first_offset, run.last_offset,
                        counted(run.batches, "batch", "batches"));
    if (run.is_corrected) text += " with a corrected base offset";
    if (runs.size() > 1) runs += ',';
    JsonLine line(runs);
    line.text("file", source)
        .number("position", run.start.value)
        .number("bytes", (run.end - run.start).value)
        .number("first_offset", run.first_offset.value);
    line.number("last_offset", run.last_offset.value).number("batches", run.batches).number("records", run.records);
    if (run.is_corrected) line.boolean("offset_corrected", true);
    line.end_inner();
  }
  runs += ']';
  add(plan.directory, text, [&](JsonLine& line) {
    line.text("action", "write").text("file", file).number("bytes", segment.size().value).raw("from", runs);
  });
  for (const storage::SalvagedRun& run : segment.runs) {
    if (run.added) add_filler(plan.directory, file, run.first_offset, *run.added);
  }
}

void RepairReport::add_filler(const io::Path& directory, const std::string& file, Offset offset,
                              const storage::AddedBatch& batch) {
  using Kind = storage::AddedBatch::Kind;
  std::string_view kind = "empty";
  std::string what = "an empty batch, which marks the end of the lost offsets for consumers and for `verify`";
  if (batch.kind == Kind::abort_marker) {
    kind = "abort";
    what = fmt::format("the lost ABORT marker of producer {}, from the transaction index", batch.producer_id);
  } else if (batch.kind == Kind::commit_marker) {
    kind = "commit";
    what = fmt::format(
        "a COMMIT marker for producer {}, whose transaction ended and is not in the transaction index. "
        "If this segment's .txnindex was deleted, the transaction may have been aborted",
        batch.producer_id);
  } else if (batch.kind == Kind::assumed_abort_marker) {
    kind = "assumed-abort";
    what = fmt::format(
        "an ABORT marker for producer {}. Its marker is lost and the transaction index is corrupt or "
        "missing, so the transaction may have been committed: read its records with "
        "isolation.level=read_uncommitted before compaction removes them",
        batch.producer_id);
  }
  add(directory, fmt::format("{}: offset {} is filled with {}", file, offset, what), [&](JsonLine& line) {
    line.text("action", "add").text("file", file).number("offset", offset.value).text("batch", kind);
    if (batch.kind != Kind::empty_batch) line.number("producer_id", batch.producer_id);
  });
}

void RepairReport::add_result(const io::Path& directory, const storage::Repaired& repaired) {
  add(directory,
      fmt::format("repaired: log start {}, log end {}, {} in {}, {}", repaired.log_start, repaired.log_end,
                  counted(repaired.check.records, "record"), counted(repaired.check.batches, "batch", "batches"),
                  counted(repaired.check.segments, "segment")),
      [&](JsonLine& line) {
        line.text("action", "mended")
            .number("log_start", repaired.log_start.value)
            .number("log_end", repaired.log_end.value);
        line.number("records", repaired.check.records)
            .number("batches", repaired.check.batches)
            .number("segments", repaired.check.segments);
      });
}

}  // namespace cordwood::offline
