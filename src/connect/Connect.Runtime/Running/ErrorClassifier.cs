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

        // A sink that rejects a record has judged the error, and may use any type for it.
        { Stage: ErrorStage.Put } => !Causes.Any(failure.Cause, IsSystemError),
        _ => Causes.Any(failure.Cause, IsValueError) && !Causes.Any(failure.Cause, IsSystemError),
    };

    private static bool IsRecordError(ErrorCode code) => code is
        ErrorCode.MessageTooLarge or ErrorCode.RecordListTooLarge or ErrorCode.InvalidRecord
            or ErrorCode.InvalidTimestamp
        or ErrorCode.InvalidTopicException;

    /// <summary>What code throws when it meets a value that it cannot parse, or does not expect.</summary>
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

        // With these statuses, a server rejects the content of the request.
        HttpRequestException http => (int?)http.StatusCode is not (400 or 409 or 413 or 422),
        _ => false,
    };
}
