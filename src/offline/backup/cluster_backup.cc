#include "offline/backup/cluster_backup.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <boost/json.hpp>
#include <cstdint>
#include <map>
#include <string_view>
#include <utility>

#include "datadir/rendering.h"
#include "offline/backup/backup_manifest.h"
#include "storage/directory_files.h"

namespace cordwood::offline {
namespace {

constexpr std::int64_t kClusterManifestVersion = 1;

bool is_node_name(std::string_view name) {
  if (name == kControllerNode) return true;
  const auto parsed = storage::parse_partition_directory(name);
  return parsed && parsed->partition.topic == "broker" && name == parsed->partition.to_string();
}

std::optional<std::size_t> index_below(const boost::json::value* value, std::size_t end) {
  const std::int64_t* number = value == nullptr ? nullptr : value->if_int64();
  if (number == nullptr || *number < 0 || static_cast<std::size_t>(*number) >= end) return std::nullopt;
  return static_cast<std::size_t>(*number);
}

std::optional<ClusterNode> parse_cluster_node(const boost::json::value& value, std::size_t roots) {
  const boost::json::object* object = value.if_object();
  const boost::json::value* name = object == nullptr ? nullptr : object->if_contains("name");
  const boost::json::value* indexes = object == nullptr ? nullptr : object->if_contains("roots");
  if (name == nullptr || !name->is_string() || indexes == nullptr || !indexes->is_array()) return std::nullopt;
  ClusterNode node{std::string(name->get_string()), {}};
  for (const boost::json::value& each : indexes->get_array()) {
    const std::optional<std::size_t> index = index_below(&each, roots);
    if (!index) return std::nullopt;
    node.roots.push_back(*index);
  }
  if (!is_node_name(node.name) || node.roots.empty()) return std::nullopt;
  return node;
}

std::optional<ClusterManifest> parse_cluster_manifest(const boost::json::object& object) {
  const std::optional<std::size_t> roots = index_below(object.if_contains("roots"), 10'000);
  const boost::json::value* nodes = object.if_contains("nodes");
  if (!roots || nodes == nullptr || !nodes->is_array()) return std::nullopt;
  ClusterManifest manifest{*roots, {}};
  for (const boost::json::value& each : nodes->get_array()) {
    std::optional<ClusterNode> node = parse_cluster_node(each, *roots);
    if (!node) return std::nullopt;
    manifest.nodes.push_back(*std::move(node));
  }
  if (manifest.nodes.empty() || manifest.nodes.back().name != kControllerNode) return std::nullopt;
  return manifest;
}

}  // namespace

std::vector<io::Path> ClusterNode::directories_in(std::span<const io::Path> cluster_directories) const {
  std::vector<io::Path> directories;
  for (const std::size_t root : roots) directories.push_back(io::join(cluster_directories[root], name));
  return directories;
}

Result<std::optional<ClusterManifest>> find_local_cluster(io::FileSystem& fs, std::span<const io::Path> roots) {
  std::map<std::string, std::vector<std::size_t>> found;  // "controller" sorts after the brokers
  for (std::size_t i = 0; i < roots.size(); ++i) {
    // The caller reports a path that is no directory.
    const auto entries = fs.list(roots[i]);
    if (!entries || TRY(fs.exists(io::join(roots[i], storage::kMetaProperties)))) {
      return std::optional<ClusterManifest>();
    }
    bool has_node = false;
    for (const io::DirectoryEntry& entry : *entries) {
      if (entry.kind == io::DirectoryEntry::Kind::file || !is_node_name(entry.name)) continue;
      if (!TRY(fs.exists(io::join(io::join(roots[i], entry.name), storage::kMetaProperties)))) continue;
      found[entry.name].push_back(i);
      has_node = true;
    }
    if (!has_node) return std::optional<ClusterManifest>();
  }
  if (found.empty()) return std::optional<ClusterManifest>();
  if (!found.contains(kControllerNode)) {
    return Error{Errc::not_found, fmt::format("{} holds brokers but no controller. Pass all directories of the "
                                              "cluster, separated by commas, or the folder of one broker",
                                              fmt::join(roots, ","))};
  }
  ClusterManifest manifest{roots.size(), {}};
  for (auto& [name, indexes] : found) manifest.nodes.push_back({name, std::move(indexes)});
  return std::optional(std::move(manifest));
}

Result<void> write_cluster_manifest(io::FileSystem& fs, const io::Path& backup, const ClusterManifest& manifest) {
  std::vector<std::string> nodes;
  for (const ClusterNode& node : manifest.nodes) {
    JsonLine object(nodes.emplace_back());
    object.text("name", node.name).raw("roots", fmt::format("[{}]", fmt::join(node.roots, ",")));
    object.end_inner();
  }
  std::string text;
  JsonLine line(text);
  line.number("cordwood_cluster_backup", kClusterManifestVersion);
  line.number("roots", static_cast<std::int64_t>(manifest.roots));
  line.raw("nodes", fmt::format("[{}]", fmt::join(nodes, ",")));
  line.end();
  return io::write_file_atomically(fs, io::join(backup, kClusterManifest), as_bytes(text));
}

Result<std::optional<ClusterManifest>> read_cluster_manifest(io::FileSystem& fs, const io::Path& backup) {
  const io::Path path = io::join(backup, kClusterManifest);
  if (const Result<bool> exists = fs.exists(path); !exists || !*exists) {
    const Result<bool> has_broker = fs.exists(io::join(io::join(backup, "broker-1"), kManifest));
    if (!has_broker || !*has_broker) return std::optional<ClusterManifest>();
    return Error{Errc::corrupt, fmt::format("{} is missing, so this is no complete backup of a cluster. To use the "
                                            "backup of one broker, pass its folder, such as {}",
                                            path, io::join(backup, "broker-1"))};
  }
  const ByteVector bytes = TRY(io::read_file(fs, path, ByteCount{MiB}));
  Error malformed{Errc::corrupt, fmt::format("{} is malformed", path)};
  boost::json::error_code error;
  const boost::json::value value = boost::json::parse(as_text(bytes), error);
  if (error || !value.is_object()) return malformed;
  const boost::json::value* version = value.get_object().if_contains("cordwood_cluster_backup");
  if (version == nullptr || !version->is_int64()) return malformed;
  if (version->get_int64() != kClusterManifestVersion) {
    return Error{Errc::unsupported, fmt::format("{} has format version {}, which this release of Cordwood cannot read",
                                                path, version->get_int64())};
  }
  std::optional<ClusterManifest> manifest = parse_cluster_manifest(value.get_object());
  if (!manifest) return malformed;
  return manifest;
}

}  // namespace cordwood::offline
