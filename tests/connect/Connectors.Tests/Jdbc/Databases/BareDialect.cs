using System.Data.Common;
using Milena.Connect.Api.Databases;
using Npgsql;

namespace Milena.Connectors.Tests.Jdbc;

/// <summary>
/// A minimal third-party dialect that runs against PostgreSQL. It overrides almost nothing, so tests with it exercise
/// the defaults, which rely on the ADO.NET provider and standard SQL.
/// </summary>
internal sealed class BareDialect : DatabaseDialect
{
    public override string Name => "Bare";

    public override IReadOnlyList<string> Schemes => ["bare"];

    public override DbProviderFactory Factory => NpgsqlFactory.Instance;

    public override string Limit(int rows) => $"FETCH FIRST {rows} ROWS ONLY";
}
