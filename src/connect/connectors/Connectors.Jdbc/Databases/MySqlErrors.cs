using MySqlConnector;

namespace Milena.Connectors.Jdbc;

/// <summary>Classifies the error numbers of MySQL and MariaDB.</summary>
internal static class MySqlErrors
{
    /// <summary>
    /// MariaDB's error for an exhausted auto-increment counter. It is not a data error, although it has the SQLSTATE of
    /// an out-of-range value.
    /// </summary>
    private const int CounterOutOfRange = 167;

    private static readonly HashSet<int> TemporaryErrors =
    [
        // The server is read-only, as in a fail-over.
        1036, 1290, 1792, 1836, 1874,
        // A disk or a table is full, or memory is short.
        1021, 1030, 1037, 1041, 1114,
        // A statement or a connection was ended, or the node is not ready.
        1047, 1053, 1317, 1927, 1969, 3024,
    ];

    /// <summary>
    /// Errors that a row's data causes, but that are outside the SQLSTATE classes 22 (data exception) and 23
    /// (constraint violation).
    /// </summary>
    private static readonly HashSet<int> DataErrors =
    [
        // A value is missing, too large or of another type, or violates a check.
        1118, 1265, 1300, 1364, 1366, 1369, 3819, 3854, 3988,
        // A field's name is not usable as a column name.
        1059, 1060, 1110, 1166,
    ];

    public static bool IsTemporary(Exception error) =>
        error is MySqlException failure && TemporaryErrors.Contains(failure.Number);

    public static bool IsDataError(Exception error) =>
        error is MySqlException { Number: not CounterOutOfRange } failure
        && (failure.SqlState is ['2', '2' or '3', ..] || DataErrors.Contains(failure.Number));
}
