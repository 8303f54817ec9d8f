using Microsoft.Data.SqlClient;
using Milena.Connect.Common;

namespace Milena.Connectors.Jdbc;

/// <summary>Applies <see cref="SqlServerErrors"/> to the exceptions of SQL Server's driver.</summary>
internal static class SqlExceptions
{
    public static bool IsTransient(Exception error) =>
        error is SqlException failure
        && SqlServerErrors.IsTransient(failure.Number, failure.Class, failure.InnerException);

    public static bool IsDataError(Exception error) =>
        error is SqlException failure && SqlServerErrors.IsDataError(failure.Number);
}
