#!/usr/bin/env bash
# Builds Milena, provides Kafka's jars, and measures both. The arguments are those of "bench compare": see Bench/README.md.
set -euo pipefail
root=$(cd "$(dirname "$0")/../.." && pwd)

needs_kafka=true
if [[ " $* " =~ \ (--help|-h)\  ]]; then
  needs_kafka=false
elif [[ " $* " =~ \ --systems[\ =]([^ ]+) ]] && [[ ${BASH_REMATCH[1]} != *kafka* ]]; then
  needs_kafka=false
fi

if $needs_kafka; then
  KAFKA_LIBS=$("$root/.ci/kafka-libs")
  export KAFKA_LIBS
  if ! javac --version 2>/dev/null | grep -q '^javac 25'; then
    jdk=$root/out/jdk-25
    [ -x "$jdk/bin/javac" ] || micromamba create -y -q -p "$jdk" -c conda-forge openjdk=25 >&2
    export PATH=$jdk/bin:$PATH
  fi
fi

# Compiled ahead of time, as a release is: start time and memory depend on it.
(cd "$root" && dotnet build tests/benchmarks/Bench -c Release -p:MilenaReadyToRun=true >&2)
exec dotnet "$root/tests/benchmarks/Bench/bin/Release/net11.0/bench.dll" compare "$@"
