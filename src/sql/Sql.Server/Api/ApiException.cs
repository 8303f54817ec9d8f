namespace Milena.Sql.Server.Api;

/// <summary>Ends a request with an error body in ksqlDB's format.</summary>
/// <param name="code">The HTTP status followed by two digits.</param>
internal sealed class ApiException(int code, string message, Exception? inner = null) : Exception(message, inner)
{
    public const int BadRequest = 40000;
    public const int BadStatement = 40001;
    public const int QueryEndpoint = 40002;
    public const int TooManyReaders = 40003;
    public const int NotLoggedIn = 40100;
    public const int Forbidden = 40301;
    public const int NotFound = 40400;
    public const int TooLarge = 41300;
    public const int ServerError = 50000;
    public const int Unavailable = 50300;
    public const int CatchUpTimeout = 50301;
    public const int NotReady = 50302;

    public int Code => code;

    /// <summary>The statement that failed; null if the error concerns the whole request.</summary>
    public string? Statement { get; init => field = value is null ? null : SqlException.TruncateMessage(value); }

    /// <summary>The JSON responses to the statements that ran before the failed statement.</summary>
    public IReadOnlyList<byte[]> Entities { get; init; } = [];

    public static int CodeOf(SqlException error) => error.IsRetriable ? Unavailable : BadStatement;
}
