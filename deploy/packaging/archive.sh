#!/usr/bin/env bash
# Builds an archive of the program with the .NET runtime in it, for any of four systems, and prints the file's name:
#   deploy/packaging/archive.sh linux-x64|linux-arm64|win-x64|osx-arm64 [FOLDER [OPTIONS]]   into out/ by default
# The options are for dotnet publish, -c Release where there are none. Needs Linux, the .NET SDK, and zip for Windows.
set -euo pipefail
# A process of MSBuild that stayed for later builds would keep the output open.
export MSBUILDDISABLENODEREUSE=1

system=${1:-}
case $system in
  linux-x64 | linux-arm64 | win-x64 | osx-arm64) ;;
  *) sed -n '2,4s/^# //p' "$0" >&2; exit 2 ;;
esac
output=$(realpath -m "${2:-$(dirname "$0")/../../out}")
options=("${@:3}")
[ ${#options[@]} -gt 0 ] || options=(-c Release)
cd "$(dirname "$0")/../.."
tree=$(mktemp -d)
trap 'rm -rf "$tree"' EXIT

name=milena-$(dotnet msbuild src/Node -getProperty:Version)-$system
dotnet publish src/Node "${options[@]}" -p:MilenaSystem="$system" -o "$tree/$name" -v quiet >&2
install -D -m 644 config/node.conf "$tree/$name/config/node.conf"

cd "$tree"
if [ "$system" = win-x64 ]; then
  archive=$name.zip
  zip -q -r "$archive" "$name"
else
  archive=$name.tar.gz
  tar --owner=0 --group=0 -czf "$archive" "$name"
fi
install -D -m 644 "$archive" "$output/$archive"
echo "$output/$archive"
