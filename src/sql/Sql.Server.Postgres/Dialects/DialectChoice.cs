using Milena.Sql.Parsing;
using Milena.Sql.Server.Running;

namespace Milena.Sql.Server.Postgres.Dialects;

/// <summary>A statement as the chosen dialect reads it.</summary>
/// <param name="Notice">
/// Tells the user which dialect that is. It may describe the statement's sources, so send it only after the statement
/// was authorized. Null if the session has chosen the dialect, or the statement has only one meaning.
/// </param>
internal sealed record DialectChoice<T>(T Statement, string? Notice = null)
    where T : Statement;

/// <summary>The texts that explain the choice of a dialect.</summary>
internal static class DialectNotices
{
    public const string KsqlSyntax = "it has ksqlDB's syntax";

    public const string HowToGetKsql = $"For ksqlDB's meaning, SET {DialectSetting.Name} = {DialectSetting.Ksql}.";

    /// <param name="reason">A clause that follows "because".</param>
    public static string DescribeKsql(string reason) =>
        $"The query runs in ksqlDB's dialect, because {reason}. "
            + "Its types and nulls are ksqlDB's, and integer sums wrap around.";

    /// <inheritdoc cref="DescribeKsql"/>
    public static SqlException CreateKsqlRefusedError(string reason) => SqlError.Of(
        SqlError.FeatureNotSupported,
        $"The query needs ksqlDB's dialect, because {reason}, and {DialectSetting.Name} is {DialectSetting.Postgres}. "
            + $"Choose the dialect {DialectSetting.Ksql} for it.");

    public static string ToReason(SqlException postgresError) =>
        $"PostgreSQL's does not take it ({postgresError.Message.TrimEnd('.')})";
}
