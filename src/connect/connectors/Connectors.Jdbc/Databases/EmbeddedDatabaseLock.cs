using System.Data;
using System.Data.Common;

namespace Milena.Connectors.Jdbc;

/// <summary>
/// Keeps two versions of an embedded database's driver from opening one file at the same time. Their own file locks
/// belong to the process, so they would overwrite each other's data.
/// </summary>
internal static class EmbeddedDatabaseLock
{
    private static readonly SemaphoreSlim Gate = new(1);
    private static readonly List<(string Database, DbConnection Connection)> Holders = [];

    /// <summary>Opens a connection, which holds the lock for its driver until it is closed.</summary>
    /// <exception cref="IOException">Another driver has the database open. Tasks retry after this error.</exception>
    public static async Task OpenConnectionAsync(
        Database database, DbConnection connection, CancellationToken cancellation)
    {
        await Gate.WaitAsync(cancellation);
        try
        {
            Holders.RemoveAll(holder => holder.Connection.State == ConnectionState.Closed);
            var driver = connection.GetType();
            if (Holders.Exists(holder => holder.Database == database.Where && holder.Connection.GetType() != driver))
            {
                throw new IOException("A connector with another version of the package has the file open.");
            }

            await database.Dialect.OpenAsync(connection, database.ConnectionString, cancellation);
            Holders.Add((database.Where, connection));
        }
        finally
        {
            Gate.Release();
        }
    }
}
