#!/usr/bin/env bash
# Reads a table of 1,000,000 rows from PostgreSQL, with the JDBC source connector and with a plain SELECT.
# usage: tests/benchmarks/Benchmarks/connect-jdbc.sh [OPTIONS OF BENCHMARKDOTNET]
# Needs PostgreSQL's programs; starts a server of its own on the loopback.
set -euo pipefail
cd "$(dirname "$0")/../../.."
benchmarks=tests/benchmarks/Benchmarks/bin/Release/net11.0/Benchmarks.dll
[ -f "$benchmarks" ] || { echo "Build first: dotnet build Cluster.sln -c Release" >&2; exit 2; }
programs=$(ls -d /usr/lib/postgresql/*/bin | tail -1)
folder=$(mktemp -d)
as() { if [ "$(id -u)" = 0 ]; then (cd /tmp && runuser -u postgres -- "$@"); else "$@"; fi; }
cleanup() { as "$programs/pg_ctl" stop -D "$folder/data" -m immediate >/dev/null || true; rm -rf "$folder"; }
trap cleanup EXIT
[ "$(id -u)" = 0 ] && chown postgres "$folder"
port=$(python3 -c 'import socket; s = socket.socket(); s.bind(("127.0.0.1", 0)); print(s.getsockname()[1])')
as "$programs/initdb" -D "$folder/data" -U postgres -A trust -E UTF8 --locale=C -N >/dev/null
as "$programs/pg_ctl" start -w -D "$folder/data" -l "$folder/log" -o "-p $port -k $folder -c listen_addresses=127.0.0.1 -c fsync=off" >/dev/null
as "$programs/psql" -q -h 127.0.0.1 -p "$port" -U postgres <<'SQL'
CREATE TABLE orders (id INTEGER PRIMARY KEY, customer TEXT NOT NULL, item TEXT, price DOUBLE PRECISION, ordered TIMESTAMP);
INSERT INTO orders SELECT n, 'customer ' || n % 1000, 'an item with a name of some length ' || n, n / 100.0, TIMESTAMP '2026-01-01' + n * INTERVAL '1 second' FROM generate_series(1, 1000000) n;
VACUUM ANALYZE orders;
SQL
MILENA_BENCHMARK_POSTGRESQL=$port dotnet "$benchmarks" --filter '*JdbcSource*' --inProcess "$@"
