using System.Data.Common;
using Milena.Connect.Api.Databases;
using Npgsql;

namespace Milena.Connectors.Tests.Jdbc;

/// <summary>
/// PostgreSQL as if it were not built in. The description says next to nothing, so the provider and standard SQL
/// decide.
/// </summary>
internal sealed class BareDialect : DatabaseDialect
{
    public override string Name => "Bare";

    public override IReadOnlyList<string> Schemes => ["bare"];

    public override DbProviderFactory Factory => NpgsqlFactory.Instance;

    public override string Limit(int rows) => $"FETCH FIRST {rows} ROWS ONLY";
}
