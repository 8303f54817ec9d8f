#!/usr/bin/env bash
# Builds Milena, provides Kafka's jars, and measures both. The arguments are those of "bench compare": see Bench/README.md.
set -euo pipefail
root=$(cd "$(dirname "$0")/../.." && pwd)

KAFKA_LIBS=$("$root/.ci/kafka-libs")
export KAFKA_LIBS

# Compiled ahead of time, as a release is: start time and memory depend on it.
(cd "$root" && dotnet build tests/benchmarks/Bench -c Release -p:MilenaReadyToRun=true >&2)
exec dotnet "$root/tests/benchmarks/Bench/bin/Release/net10.0/bench.dll" compare "$@"
