#!/usr/bin/env bash
# Builds all files of a release on Linux: NuGet packages, system packages, archives, the third-party notice and SHA256SUMS.
#   deploy/packaging/release.sh [FOLDER [OPTIONS]]   into out/release unless said otherwise; the folder must be new or empty
# The options are for dotnet pack and dotnet publish, -c Release where there are none. Needs the .NET SDK, dpkg-deb, rpmbuild and zip.
set -euo pipefail
export MSBUILDDISABLENODEREUSE=1

output=$(realpath -m "${1:-$(dirname "$0")/../../out/release}")
options=("${@:2}")
[ ${#options[@]} -gt 0 ] || options=(-c Release)
# No file names a folder of this machine. Packages have this setting anyway, so the code is compiled only once.
options+=(-p:ContinuousIntegrationBuild=true)
cd "$(dirname "$0")/../.."

for program in dotnet dpkg-deb rpmbuild zip; do
  command -v "$program" >/dev/null || { echo "milena: a release needs $program, which is not on the path." >&2; exit 2; }
done
mkdir -p "$output"
[ -z "$(ls -A "$output")" ] || { echo "milena: $output is not empty. Delete it, or name another folder." >&2; exit 2; }

# NuGet drops a fourth number of 0, so the packages have the release's own version.
dotnet pack Cluster.sln "${options[@]}" -p:MilenaBuild=0 -o "$output" -v quiet
dotnet msbuild src/Node -t:WriteNotice -p:NoticeCoversPackages=true -p:NoticeFile="$output/THIRD-PARTY-NOTICES.txt" -v:quiet
for kind in tar deb rpm file; do
  deploy/packaging/package.sh "$kind" "$output" "${options[@]}"
done
for system in linux-x64 linux-arm64 win-x64 osx-arm64; do
  deploy/packaging/archive.sh "$system" "$output" "${options[@]}"
done

cd "$output"
sums=$(sha256sum -- *)
echo "$sums" >SHA256SUMS
echo "$output/SHA256SUMS"
