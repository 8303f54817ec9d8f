namespace Milena.Sql.Server.Running;

/// <summary>The setting by which a session of PostgreSQL's protocol, or an HTTP request, chooses its dialect.</summary>
internal static class DialectSetting
{
    public const string Name = "milena.dialect";

    /// <summary>PostgreSQL's dialect, unless a query needs ksqlDB's. The default on PostgreSQL's port.</summary>
    public const string Auto = "auto";

    /// <summary>PostgreSQL's dialect. A query that needs ksqlDB's is refused.</summary>
    public const string Postgres = "postgres";

    /// <summary>The default over HTTP.</summary>
    public const string Ksql = "ksql";

    /// <exception cref="SqlException">The value names no dialect.</exception>
    public static string Normalize(string value) => value.ToLowerInvariant() switch
    {
        Auto => Auto,
        Postgres => Postgres,
        Ksql => Ksql,
        _ => throw SqlError.Of(
            SqlError.InvalidParameterValue, $"{Name} takes {Postgres}, {Ksql} or {Auto}, and not '{value}'."),
    };
}
