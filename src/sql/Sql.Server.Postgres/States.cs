using Microsoft.AspNetCore.Http;
using Milena.Platform;
using Milena.Sql.Postgres;
using Milena.Sql.Server.Api;

namespace Milena.Sql.Server.Postgres;

/// <summary>An error that ends the connection.</summary>
internal sealed class FatalException(string state, string message, string? hint = null) : Exception(message)
{
    public string State => state;

    public string? Hint => hint;
}

/// <summary>
/// The SQLSTATE codes for connection and session errors. For query errors, see <see cref="SqlError"/>.
/// </summary>
internal static class States
{
    public const string Success = "00000";
    public const string Warning = "01000";
    public const string ProtocolViolation = "08P01";
    public const string InvalidBinary = "22P03";
    public const string InTransaction = "25001";
    public const string ReadOnly = "25006";
    public const string NoTransaction = "25P01";
    public const string FailedTransaction = "25P02";
    public const string UnknownStatement = "26000";
    public const string InvalidAuthorization = "28000";
    public const string InvalidPassword = "28P01";
    public const string UnknownCursor = "34000";
    public const string UnknownSavepoint = "3B001";
    public const string DuplicateCursor = "42P03";
    public const string DuplicateStatement = "42P05";
    public const string TooManyConnections = "53300";
    public const string ConfiguredLimit = "53400";
    public const string WrongState = "55000";
    public const string FixedSetting = "55P02";
    public const string Canceled = "57014";
    public const string Shutdown = "57P01";
    public const string CannotConnectNow = "57P03";
    public const string Internal = "XX000";

    private const string Rejected = "42000";
    private const string SystemError = "58000";

    /// <returns>
    /// The SQLSTATE for the exception; null for an internal error, which neither the statement nor the cluster caused.
    /// </returns>
    public static string? Of(Exception error) => error switch
    {
        _ when Causes.IsOutOfMemory(error) => SqlError.OutOfMemory,
        SqlException sqlError => sqlError.State ?? Rejected,
        OverflowException => SqlError.NumericValueOutOfRange,
        ApiException { InnerException: SqlException cause } => Of(cause),
        ApiException { Code: ApiException.TooManyReaders } => ConfiguredLimit,
        _ => FromApiError(SqlRoutes.ToApiError(error)),
    };

    private static string? FromApiError(ApiException? error)
    {
        if (error is null)
        {
            return null;
        }

        var httpStatus = error.Code / 100;
        return httpStatus switch
        {
            StatusCodes.Status403Forbidden => SqlError.InsufficientPrivilege,
            StatusCodes.Status413PayloadTooLarge => SqlError.ProgramLimitExceeded,
            _ => SystemError,
        };
    }
}
