#!/usr/bin/env bash
# Lays a build beside the runtime of another system, and writes FOLDER/bin/milena, which runs it under Wine or qemu-user.
#
# usage: lay-out.sh SYSTEMS BUILD win-x64|linux-arm64 FOLDER
# SYSTEMS is a folder filled by .ci/install-systems. BUILD must not be compiled ahead of time, which binds assemblies to one system.
set -euo pipefail
systems=$(realpath "$1") build=$2 system=$3 folder=$(realpath -m "$4")

mkdir -p "$folder/bin"
cp -R --remove-destination "$systems/$system/." "$folder"
cp --remove-destination "$build"/*.dll "$folder"

if [ "$system" = win-x64 ]; then
  families=(win)
  target=(--targetos:windows --targetarch:x64)
  command=(env WINEPREFIX="$folder/wine" WINEDEBUG=-all LC_ALL=C.UTF-8 wine "$folder/milena.exe")
else
  families=(unix linux)
  target=(--targetos:linux --targetarch:arm64)
  # Compiling hot methods a second time would cost more than it saves.
  command=(env DOTNET_TC_CallCounting=0 DOTNET_TieredPGO=0 qemu-aarch64 -L "$systems/arm64-libraries" -cpu neoverse-n1 "$folder/milena")
fi

for family in "${families[@]}" "$system"; do
  [ ! -d "$build/runtimes/$family" ] || find "$build/runtimes/$family" -type f -exec cp --remove-destination -t "$folder" {} +
done

# As in a published program, what a start needs is compiled ahead of time. Under emulation, a node would compile it for minutes.
for assembly in "$build"/{milena,Milena.*,Akka*,DotNetty.*,Google.Protobuf,System.CommandLine}.dll; do
  name=$(basename "$assembly")
  if [[ $name != Milena.Connectors.* ]]; then
    "$systems/crossgen2/crossgen2" "$assembly" -o "$folder/$name" "${target[@]}" -O -r "$build/*.dll" -r "$systems/$system/*.dll"
  fi
done

# .NET loads only the assemblies that this file lists.
(cd "$build" && jq '.targets[.runtimeTarget.name]["milena/1.0.0"].runtime[$ARGS.positional[]] = {}' --args -- *.dll) \
  <"$systems/$system/milena.deps.json" >"$folder/milena.deps.json"

# Commands wait longer for a response, because an emulated service compiles its code during the first request.
settings=milena.runtimeconfig.json
jq --slurpfile own "$build/$settings" \
  '.runtimeOptions.configProperties = $own[0].runtimeOptions.configProperties + {"Milena.Operations.MinResponseTimeoutSeconds": 600}' \
  "$systems/$system/$settings" >"$folder/$settings"

# By default .NET maps compiled code twice, once to write and once to run, which fails under both.
cat >"$folder/bin/milena" <<END
#!/bin/sh
export DOTNET_EnableWriteXorExecute=0
exec ${command[*]@Q} "\$@"
END
chmod +x "$folder/bin/milena"
