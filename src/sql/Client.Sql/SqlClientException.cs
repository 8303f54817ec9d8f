namespace Milena.Client.Sql;

/// <summary>The server has refused a statement, or a query has failed.</summary>
/// <param name="errorCode">
/// ksqlDB's error code: an HTTP status followed by two digits, such as 40001 for an invalid statement.
/// </param>
/// <param name="statement">The statement that failed, if the server reports it.</param>
public sealed class SqlClientException(int errorCode, string message, string? statement = null) : Exception(message)
{
    internal const int BadStatement = 40001;

    /// <summary>
    /// ksqlDB's error code: an HTTP status followed by two digits, such as 40001 for an invalid statement.
    /// </summary>
    public int ErrorCode { get; } = errorCode;

    /// <summary>The statement that failed, if the server reports it.</summary>
    public string? Statement { get; } = statement;
}
