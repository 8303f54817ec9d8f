namespace Milena.Client.Sql;

/// <summary>The server has refused a statement, or a query has failed.</summary>
/// <param name="errorCode">
/// ksqlDB's code, such as 40001 for a wrong statement: an HTTP status, and two more digits.
/// </param>
/// <param name="statement">The statement at fault, where the server names it.</param>
public sealed class SqlClientException(int errorCode, string message, string? statement = null) : Exception(message)
{
    internal const int BadStatement = 40001;

    /// <summary>ksqlDB's code, such as 40001 for a wrong statement: an HTTP status, and two more digits.</summary>
    public int ErrorCode { get; } = errorCode;

    /// <summary>The statement at fault, where the server names it.</summary>
    public string? Statement { get; } = statement;
}
