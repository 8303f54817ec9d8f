#!/usr/bin/env bash
# Builds packages of the node that bring the .NET runtime with them, for this machine's kind of processor:
#   deploy/packaging/package.sh file|tar|deb|rpm [FOLDER [OPTIONS]]   into out/ unless said otherwise; prints the file's name
# The options are for dotnet publish, -c Release where there are none.
# "file" is the whole program as one executable, and its notice beside it; with PROCESSOR=aarch64 or x86_64 it is for that processor.
# Needs the .NET SDK, dpkg-deb for a Debian package, and rpmbuild for an rpm, whose release is RPM_RELEASE or 1.
set -euo pipefail
# MSBuild otherwise leaves a process for later builds, which keeps the output open: a program that reads it would wait for a quarter of an hour.
export MSBUILDDISABLENODEREUSE=1

kind=${1:-}
[[ $kind =~ ^(file|tar|deb|rpm)$ ]] || { sed -n '2,6s/^# *//p' "$0" >&2; exit 2; }
output=$(realpath -m "${2:-$(dirname "$0")/../../out}")
options=("${@:3}")
[ ${#options[@]} -gt 0 ] || options=(-c Release)
cd "$(dirname "$0")/../.."
tree=$(mktemp -d)
trap 'rm -rf "$tree"' EXIT
chmod 755 "$tree"

version=$(dotnet msbuild src/Node -getProperty:Version)
processor=${PROCESSOR:-$(uname -m)}
name=milena-$version-linux-$processor
mkdir -p "$output"

if [ "$kind" = file ]; then
  case $processor in
    x86_64) target=linux-x64 ;;
    aarch64) target=linux-arm64 ;;
    *) echo "milena: the processor is '$processor'; it may be x86_64 or aarch64." >&2; exit 2 ;;
  esac
  dotnet publish src/Node "${options[@]}" -p:MilenaOneFile=$target -o "$tree" -v quiet >&2
  # A new file, not the old one rewritten: a node may be running from it.
  install -m 755 "$tree/milena" "$output/$name"
  install -m 644 "$tree/THIRD-PARTY-NOTICES.txt" "$output/$name.THIRD-PARTY-NOTICES.txt"
  echo "$output/$name"
  exit
fi

[ "$processor" = "$(uname -m)" ] || { echo 'milena: only "file" can be built for another processor.' >&2; exit 2; }
[ "$kind" = tar ] && program=$tree/$name || program=$tree/opt/milena
mkdir -p "$program/runtime/host/fxr"

dotnet publish src/Node "${options[@]}" -o "$program/lib" -v quiet >&2
rm -f "$program"/lib/*.pdb
mv "$program/lib/THIRD-PARTY-NOTICES.txt" "$program/"
# The runtime that the SDK itself runs on is the one that the program was compiled ahead of time for.
runtime=$(dotnet --list-runtimes | sed -n 's/^Microsoft\.AspNetCore\.App \(11\.[^ ]*\) \[\(.*\)\]$/\1 \2/p' | tail -1)
[ -n "$runtime" ] || { echo 'milena: the .NET SDK here has no ASP.NET Core runtime 11.' >&2; exit 1; }
read -r release shared <<<"$runtime"
shared=$(dirname "$shared")
for framework in Microsoft.NETCore.App Microsoft.AspNetCore.App; do
  mkdir -p "$program/runtime/shared/$framework"
  cp -r "$shared/$framework/$release" "$program/runtime/shared/$framework/"
done
cp -r "$shared/../host/fxr/$release" "$program/runtime/host/fxr/"
cp "$shared"/../LICENSE.txt "$shared"/../ThirdPartyNotices.txt "$program/runtime/"

cat >"$program/milena" <<'LAUNCHER'
#!/bin/sh
# Runs the program on the .NET runtime beside it.
folder=$(dirname "$(readlink -f "$0")")
export DOTNET_ROOT="$folder/runtime"
# The variables for one kind of processor would win.
unset DOTNET_ROOT_X64 DOTNET_ROOT_ARM64
exec "$folder/lib/milena" "$@"
LAUNCHER
chmod 755 "$program/milena"

if [ "$kind" = tar ]; then
  mkdir "$program/config"
  cp config/node.conf "$program/config/"
  cp deploy/milena.service "$program/"
  tar -C "$tree" --owner=0 --group=0 -czf "$output/$name.tar.gz" "$name"
  echo "$output/$name.tar.gz"
  exit
fi

mkdir -p "$tree/usr/bin" "$tree/etc/milena" "$tree/usr/lib/systemd/system"
ln -s ../../opt/milena/milena "$tree/usr/bin/milena"
cp config/node.conf "$tree/etc/milena/"
cp deploy/milena.service "$tree/usr/lib/systemd/system/"
share() { install -D -m 644 /dev/stdin "$tree/usr/share/$1"; }
"$program/milena" completion bash | share bash-completion/completions/milena
[ "$kind" = deb ] && zsh=vendor-completions || zsh=site-functions
"$program/milena" completion zsh | share "zsh/$zsh/_milena"
"$program/milena" completion fish | share fish/vendor_completions.d/milena.fish
"$program/milena" manual | gzip -9n | share man/man1/milena.1.gz

if [ "$kind" = rpm ]; then
  rpmbuild -bb --quiet --define "_topdir $tree/rpm" --define "_rpmdir $output" --define "tree $tree" --define "milena_version $version" \
    --define "milena_release ${RPM_RELEASE:-1}" --define "_build_name_fmt milena-$version-${RPM_RELEASE:-1}.$processor.rpm" deploy/packaging/milena.spec >&2
  echo "$output/milena-$version-${RPM_RELEASE:-1}.$processor.rpm"
  exit
fi

mkdir "$tree/DEBIAN"
cp deploy/packaging/debian/* "$tree/DEBIAN/"
architecture=$(dpkg --print-architecture)
{
  cat deploy/packaging/debian/control
  echo "Version: $version"
  echo "Architecture: $architecture"
  echo "Installed-Size: $(du -sk "$tree" | cut -f1)"
} >"$tree/DEBIAN/control"
chmod 755 "$tree"/DEBIAN/p*
dpkg-deb --root-owner-group -Zzstd -z3 --build "$tree" "$output/milena_${version}_$architecture.deb" >&2
echo "$output/milena_${version}_$architecture.deb"
