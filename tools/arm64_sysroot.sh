#!/usr/bin/env bash
# Unpacks Debian's arm64 builds of our dependencies into build/tools/arm64-sysroot, for the arm64 preset.
#
# It uses the machine's apt sources with package lists of its own, so it needs no root and does not add an architecture to dpkg.
# glibc and libstdc++ come with g++-aarch64-linux-gnu. Delete the directory to get newer packages.
set -euo pipefail
cd "$(dirname "$(readlink -f "$0")")/.."
sysroot=$PWD/build/tools/arm64-sysroot

packages=(
  libboost1.81-dev libboost-json1.81-dev libboost-json1.81.0 libboost-container1.81-dev libboost-container1.81.0
  libfmt-dev libfmt9 libjemalloc-dev liblz4-dev liblz4-1 libre2-dev libsnappy-dev libsnappy1v5 libssl-dev
  libzstd-dev libzstd1 zlib1g-dev zlib1g libdeflate-dev libdeflate0 libcjose-dev libjansson-dev libprotobuf-dev
  libprotoc-dev
)
[ "$(cat "$sysroot/.complete" 2>/dev/null)" != "${packages[*]}" ] || [ ! -f "$sysroot/.sources" ] || exit 0

echo "==> downloading arm64 libraries into build/tools/arm64-sysroot" >&2
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir -p "$work/lists/partial" "$work/cache"
touch "$work/status"
apt=(apt-get -qq -o APT::Architecture=arm64 -o APT::Architectures=arm64 -o "APT::Sandbox::User=$(id -un)"
  -o "Dir::State::Lists=$work/lists" -o "Dir::State::status=$work/status" -o "Dir::Cache=$work/cache")
# A source without arm64 packages may fail. The download reports a package that is really missing.
"${apt[@]}" update >"$work/update.log" 2>&1 || true
(cd "$work" && "${apt[@]}" download "${packages[@]}") || {
  cat "$work/update.log" >&2
  echo "arm64_sysroot.sh: cannot download the arm64 packages. The apt sources must include Debian 12 for arm64." >&2
  exit 1
}

rm -rf "$sysroot"
mkdir -p "$sysroot"
for package in "$work"/*.deb; do dpkg-deb --extract "$package" "$sysroot"; done
# The Debian package records these versions.
for package in "$work"/*.deb; do
  dpkg-deb --show --showformat='${Package} ${source:Package} (= ${source:Version})\n' "$package"
done >"$sysroot/.sources"
# An absolute link, such as libz.so, would point out of the sysroot.
find "$sysroot" -type l -lname '/*' -print0 | while IFS= read -r -d '' link; do
  ln -sfr "$sysroot$(readlink "$link")" "$link"
done
echo "${packages[*]}" >"$sysroot/.complete"
