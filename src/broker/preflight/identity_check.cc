#include "broker/preflight/identity_check.h"

#include <fmt/format.h>

#include <algorithm>

namespace cordwood::broker::preflight {
namespace {

class IdentityCheck {
 public:
  IdentityCheck(std::span<const SurveyedDirectory> directories, NodeId node_id, const metadata::Image* image,
                Findings& findings)
      : directories_(directories), node_id_(node_id), image_(image), findings_(findings) {
    for (const SurveyedDirectory& directory : directories) {
      if (directory.meta && first_formatted_ == nullptr) first_formatted_ = &directory;
      if (directory.is_metadata_dir) metadata_dir_ = directory.path;
    }
  }

  void check(const SurveyedDirectory& directory) {
    if (directory.has_metadata_log && !directory.is_metadata_dir) {
      reject("misplaced_metadata_log", io::join(directory.path, kMetadataPartition),
             fmt::format("{} holds {}, but the metadata log directory is {}", directory.path, kMetadataPartition,
                         metadata_dir_),
             how_to_choose_metadata_log(directory));
    }
    const io::Path file = io::join(directory.path, storage::kMetaProperties);
    if (directory.meta) {
      check_ids(*directory.meta, file);
    } else if (directory.meta_error) {
      const Error& error = *directory.meta_error;
      reject("meta_properties", file, error.what,
             error.code == Errc::unsupported
                 ? "If a broker in ZooKeeper mode wrote this directory, run `cordwood backup` on it and then "
                   "`cordwood restore` with the topics that you need."
                 : how_to_replace(directory),
             error.code);
    } else if (directory.has_metadata_log || !directory.partitions.empty()) {
      reject("meta_properties", file,
             fmt::format("No `meta.properties` found in {}, which holds partitions", directory.path),
             how_to_replace(directory));
    }
  }

 private:
  void reject(std::string kind, io::Path path, std::string cause, std::string way_out, Errc code = Errc::invalid) {
    findings_.push_back(
        {Impact::stops_broker, std::move(kind), std::move(path), std::move(cause), std::move(way_out), code});
  }

  // A start without metadata.log.dir leaves a second log behind. Choosing that one would drop the topics' settings.
  std::string how_to_choose_metadata_log(const SurveyedDirectory& directory) const {
    const auto holds_configured_log = [](const SurveyedDirectory& d) {
      return d.is_metadata_dir && d.has_metadata_log;
    };
    if (std::ranges::none_of(directories_, holds_configured_log)) {
      return fmt::format("Set metadata.log.dir={}, or move this copy away if it is not the current one.",
                         directory.path);
    }
    return fmt::format(
        "{} has a metadata log too. If a start without metadata.log.dir created the one in {}, move that one away: "
        "it lacks the topics' settings, ACLs and users. Topics that were created since then need `cordwood import`.",
        metadata_dir_, directory.path);
  }

  void check_ids(const storage::MetaProperties& meta, const io::Path& file) {
    if (meta.node_id != node_id_) {
      reject(
          "node_id", file,
          fmt::format("{}: stored node id {} does not match the configured node.id {}", file, meta.node_id, node_id_),
          fmt::format("Set node.id={}, or remove the directory from log.dirs.", meta.node_id));
    }
    if (meta.cluster_id != first_formatted_->meta->cluster_id) {
      reject("cluster_id", file,
             fmt::format("{} belongs to cluster {}, but {} belongs to cluster {}", first_formatted_->path,
                         first_formatted_->meta->cluster_id, io::parent_of(file), meta.cluster_id),
             "Configure only the directories of one broker; `cordwood import` copies partitions between clusters.");
    }
  }

  // The sole voter is the node that wrote the metadata log, even if the caller could only guess the node id.
  const metadata::Voter* sole_voter() const {
    return image_ != nullptr && image_->voters.size() == 1 ? &image_->voters.front() : nullptr;
  }

  // Returns the id that the metadata log expects `directory` to have, if only one id is possible.
  std::optional<Uuid> expected_directory_id(const SurveyedDirectory& directory, NodeId node) const {
    if (directory.is_metadata_dir && sole_voter() != nullptr) return sole_voter()->directory_id;
    if (image_ == nullptr || !image_->brokers.contains(node)) return std::nullopt;
    if (directory.is_metadata_dir && directory.partitions.empty() && directories_.size() > 1) return std::nullopt;
    std::vector<Uuid> unclaimed = image_->brokers.at(node).log_dirs;
    for (const SurveyedDirectory& other : directories_) {
      if (other.meta && other.meta->directory_id) std::erase(unclaimed, *other.meta->directory_id);
    }
    return unclaimed.size() == 1 ? std::optional(unclaimed.front()) : std::nullopt;
  }

  // `cordwood storage format` is not the way out: it would assign a new directory id, which the metadata log rejects.
  std::string how_to_replace(const SurveyedDirectory& directory) const {
    NodeId node = sole_voter() != nullptr ? sole_voter()->id : node_id_;
    if (image_ != nullptr && image_->brokers.size() == 1) node = image_->brokers.begin()->first;
    std::string text = fmt::format("Restore {} from a backup, or write it with the lines `version=1`, `node.id={}`",
                                   io::join(directory.path, storage::kMetaProperties), node);
    if (const std::optional<Uuid> id = expected_directory_id(directory, node)) {
      text += fmt::format(", `directory.id={}`", id->to_string());
    }
    if (first_formatted_ != nullptr) {
      return text + fmt::format(" and `cluster.id={}`.", first_formatted_->meta->cluster_id);
    }
    return text +
           " and `cluster.id=ID`. Take ID from an earlier log of the broker or from cordwood storage random-uuid.";
  }

  std::span<const SurveyedDirectory> directories_;
  NodeId node_id_;
  const metadata::Image* image_;
  Findings& findings_;
  const SurveyedDirectory* first_formatted_ = nullptr;
  io::Path metadata_dir_;
};

}  // namespace

bool check_identity(std::span<const SurveyedDirectory> directories, NodeId node_id, const metadata::Image* image,
                    Findings& findings) {
  const std::size_t before = findings.size();
  IdentityCheck identity(directories, node_id, image, findings);
  for (const SurveyedDirectory& directory : directories) identity.check(directory);
  return findings.size() == before;
}

}  // namespace cordwood::broker::preflight
