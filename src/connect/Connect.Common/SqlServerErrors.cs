using System.Security.Authentication;

namespace Milena.Connect.Common;

/// <summary>Classifies SQL Server's errors by their numbers, for the JDBC and CDC connectors.</summary>
internal static class SqlServerErrors
{
    public const int InvalidObjectName = 208;

    /// <summary>The advice to show in invariant globalization mode, in which the driver refuses to connect.</summary>
    public const string GlobalizationAdvice =
        "Install libicu, and start the program with the variable DOTNET_SYSTEM_GLOBALIZATION_INVARIANT=false.";

    /// <summary>
    /// An error of at least this severity means that the connection is lost. The severity is checked because, on Linux,
    /// the driver has no reliable error numbers for network failures.
    /// </summary>
    private const int FatalSeverity = 20;

    private static readonly HashSet<int> TransientErrors =
    [
        // Timeouts, and connections that are refused or lost.
        -2, -1, 2, 20, 53, 64, 121, 233, 258, 596, 10053, 10054, 10060, 10061,
        // Locks, deadlocks, and tables or rows that have changed under a scan.
        601, 1204, 1205, 1222, 3960, 3961,
        // A server or a database that starts, stops or fails over.
        922, 976, 983, 4060, 4221, 6005, 18401,
        // Azure while it moves or throttles a database.
        10928, 10929, 40143, 40197, 40501, 40540, 40613, 49918, 49919, 49920,
        // A database that is read-only or full, and a server that is short of memory.
        652, 701, 802, 1101, 1105, 3906, 3908, 8645, 8651, 9002, 40544,
    ];

    private static readonly HashSet<int> DataErrors =
    [
        // A value cannot be converted, or is out of range.
        206, 220, 232, 235, 241, 242, 244, 245, 248, 257, 293, 295, 296, 298, 8023, 8114, 8115, 8134, 8169, 13609,
        // A value, a row or a key is too long.
        511, 1946, 2628, 8152,
        // A constraint is violated.
        515, 547, 550, 2601, 2627,
    ];

    /// <summary>Whether a row's values caused the error. 9400 to 9465 are XML parsing errors.</summary>
    public static bool IsDataError(int number) => DataErrors.Contains(number) || number is >= 9400 and <= 9465;

    /// <summary>Whether a retry may succeed. An untrusted certificate is a permanent error.</summary>
    public static bool IsTransient(int number, byte severity, Exception? cause) =>
        cause is not AuthenticationException && (severity >= FatalSeverity || TransientErrors.Contains(number));
}
