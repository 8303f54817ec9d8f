namespace Milena.Http;

/// <summary>
/// Ends a request with an error that its client can understand. The host writes it as
/// <c>{"error_code":40401,"message":"..."}</c>.
/// </summary>
/// <param name="errorCode">Confluent's numbers: the status itself, or the status followed by two digits.</param>
/// <param name="message">For the client's user.</param>
public sealed class RejectedException(int errorCode, string message, Exception? inner = null)
    : Exception(message, inner)
{
    private const int MaxHttpStatus = 999;

    public int ErrorCode { get; } = errorCode;

    /// <summary>The first three digits of <see cref="ErrorCode"/>.</summary>
    public int Status { get; } = errorCode > MaxHttpStatus ? errorCode / 100 : errorCode;
}
