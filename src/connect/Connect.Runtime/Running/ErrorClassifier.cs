using System.Data.Common;
using System.Net.Sockets;
using System.Text.Json;
using Milena.Client;
using Milena.Connect.Api;
using Milena.Model;
using Milena.Platform;

namespace Milena.Connect.Runtime;

/// <summary>
/// Decides whether a failure is known to be about its record. Only then may <c>errors.tolerance</c> skip the record.
/// </summary>
internal static class ErrorClassifier
{
    public static bool IsRecordError(RecordFailure failure) => failure switch
    {
        _ when Causes.IsOutOfMemory(failure.Cause) => false,
        { Cause: DataException } => true,
        { Stage: ErrorStage.Produce } => failure.Cause is ClientException { Code: var code } && IsRecordError(code),

        // A sink that rejects a record has already blamed the record, and may use any exception type to say so.
        { Stage: ErrorStage.Put } => !Causes.Any(failure.Cause, IsSystemError),
        _ => Causes.Any(failure.Cause, IsValueError) && !Causes.Any(failure.Cause, IsSystemError),
    };

    private static bool IsRecordError(ErrorCode code) => code is
        ErrorCode.MessageTooLarge or ErrorCode.RecordListTooLarge or ErrorCode.InvalidRecord
            or ErrorCode.InvalidTimestamp
        or ErrorCode.InvalidTopicException;

    /// <summary>Whether the exception is typical of a malformed or unexpected value.</summary>
    private static bool IsValueError(Exception error) => error switch
    {
        DataException or FormatException or JsonException or InvalidDataException or EndOfStreamException => true,
        ArithmeticException or InvalidCastException or ArgumentException => true,
        KeyNotFoundException or IndexOutOfRangeException or NullReferenceException => true,
        InsufficientExecutionStackException or OutOfMemoryException => true,
        InvalidOperationException => error.Source?.StartsWith("System.Text.Json", StringComparison.Ordinal) == true,
        _ => false,
    };

    private static bool IsSystemError(Exception error) => error switch
    {
        RetriableException or ConfigException => true,
        (IOException and not EndOfStreamException) or UnauthorizedAccessException or SocketException => true,
        TimeoutException or OperationCanceledException or DbException { IsTransient: true } => true,
        TypeLoadException or TypeInitializationException => true,

        // Bad Request, Conflict, Content Too Large and Unprocessable Content blame the request's data. Any other
        // status is a system error.
        HttpRequestException http => (int?)http.StatusCode is not (400 or 409 or 413 or 422),
        _ => false,
    };
}
