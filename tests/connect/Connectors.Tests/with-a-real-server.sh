#!/usr/bin/env bash
# Runs the tests of SQL Server, Oracle and Salesforce against the real thing: of each one whose variables are set.
#
# usage: VARIABLE=... tests/connect/Connectors.Tests/with-a-real-server.sh [--no-build]
#
#   MILENA_SQLSERVER_URL='jdbc:sqlserver://HOST:1433;user=sa;password=SECRET;trustServerCertificate=true'
#       SQL Server 2016 SP1 or later, not Express, with SQL Server Agent running. The login needs the role sysadmin. Each test creates a
#       database milena_test_... and drops it. Such a server:
#       docker run -d -p 1433:1433 -e ACCEPT_EULA=Y -e MSSQL_AGENT_ENABLED=true -e MSSQL_SA_PASSWORD=... mcr.microsoft.com/mssql/server:2022-latest
#   MILENA_ORACLE_URL='jdbc:oracle:thin:USER/SECRET@//HOST:1521/SERVICE'
#       The user's schema must be empty. The tests create tables in it.
#   MILENA_SALESFORCE_URL=https://NAME.my.salesforce.com MILENA_SALESFORCE_KEY=... MILENA_SALESFORCE_SECRET=...
#       A sandbox or developer organisation, and an app with the client credentials flow. The test creates one lead, and deletes it.
#
# Needs the .NET SDK, and libicu for SQL Server.
set -euo pipefail
filters=()
[ -z "${MILENA_ORACLE_URL:-}" ] || filters+=('(FullyQualifiedName~InstalledDatabase&DisplayName~oracle)')
if [ -n "${MILENA_SALESFORCE_URL:-}" ]; then
  : "${MILENA_SALESFORCE_KEY:?is missing}" "${MILENA_SALESFORCE_SECRET:?is missing}"
  filters+=('FullyQualifiedName~RealOrganisationTests')
fi
if [ ${#filters[@]} = 0 ] && [ -z "${MILENA_SQLSERVER_URL:-}" ]; then
  sed -n '2,/^set /s/^# \{0,1\}//p' "$0" >&2
  exit 2
fi

cd "$(dirname "$0")"
[ "${1:-}" = --no-build ] || dotnet build --nologo -v q

status=0
run() {
  PROFILE=nightly dotnet test "$1/Milena.Connectors.Tests.dll" --filter "$2" \
    --logger 'console;verbosity=normal' -- RunConfiguration.TreatNoTestsAsError=true || status=1
}

[ ${#filters[@]} = 0 ] || run bin/Debug/net11.0 "$(IFS='|'; echo "${filters[*]}")"

# SQL Server's driver refuses to connect with invariant globalization, which the program and its tests have. So a copy runs without it, for
# SQL Server alone. The copy lies beside the build, because tests find the repository from their folder.
if [ -n "${MILENA_SQLSERVER_URL:-}" ]; then
  copy=$(mktemp -d bin/Debug/real.XXXXXX)
  trap 'rm -rf "$copy"' EXIT
  cp -R bin/Debug/net11.0/. "$copy"
  config=Milena.Connectors.Tests.runtimeconfig.json
  sed -E 's/("System.Globalization.(Invariant|PredefinedCulturesOnly)": )true/\1false/' "bin/Debug/net11.0/$config" >"$copy/$config"
  run "$copy" 'FullyQualifiedName~Tests.SqlServer.'
fi

exit $status
