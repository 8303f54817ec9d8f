using Milena.Sql.Postgres.Parsing;

namespace Milena.Sql.Server.Postgres.OverHttp;

/// <summary>Refuses what needs a connection of PostgreSQL's protocol, and so cannot work over HTTP.</summary>
internal static class HttpLimitations
{
    /// <exception cref="SqlException">The statement is COPY, or its effect would end with the request.</exception>
    public static void CheckStatement(PgStatement statement, bool isLast)
    {
        if (PgLexer.Scan(statement.Sql).First().Is("COPY"))
        {
            throw CreateError("COPY");
        }

        if (statement is PgStatement.ResetAll or PgStatement.DiscardAll)
        {
            throw CreateError("Resetting all settings at once");
        }

        if (isLast && statement is PgStatement.Prepare or PgStatement.Declare)
        {
            throw CreateError("A prepared statement or cursor that outlives its request");
        }
    }

    /// <exception cref="SqlException">A transaction is open, or a setting would be without effect.</exception>
    public static void CheckSessionCanEnd(ClientSession session)
    {
        if (session.IsInBlock)
        {
            throw CreateError("A transaction that outlives its request");
        }

        if (SessionSettings.ParseDuration("", session.Setting(SessionSettings.StatementTimeout)!) > TimeSpan.Zero)
        {
            throw CreateError(SessionSettings.StatementTimeout);
        }
    }

    private static SqlException CreateError(string what) =>
        SqlError.Of(SqlError.FeatureNotSupported, $"{what} needs psql, or another client of PostgreSQL's protocol.");
}
