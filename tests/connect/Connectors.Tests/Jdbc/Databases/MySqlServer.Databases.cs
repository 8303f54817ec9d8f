using Milena.Support;

namespace Milena.Connectors.Tests.Jdbc;

/// <summary>The part of the server that needs a driver. The tests of SQL link only the other part.</summary>
internal sealed partial class MySqlServer
{
    public TestDatabase Open(string database = "") =>
        new(
            _kind,
            $"jdbc:mysql://127.0.0.1:{Port}/{database}?connectTimeout={Wait.Timeout.TotalMilliseconds}&user=root");

    public TestDatabase Create(string database)
    {
        Open().Run($"CREATE DATABASE {database} CHARACTER SET utf8mb4");
        return Open(database);
    }
}
