using Milena.Connect.Api;
using Milena.Connectors.MySql;
using Milena.Connectors.Tests.Jdbc;

namespace Milena.Connectors.Tests.MySql;

/// <summary>A connector for one database of MariaDB or MySQL.</summary>
internal sealed class CapturedServer : Capture
{
    /// <param name="metadata">The server's <c>binlog_row_metadata</c>.</param>
    public CapturedServer(
        TestDatabase database, string metadata = "FULL", params (string Name, string Value)[] settings)
        : base(database)
    {
        var url = new Uri(database.Url["jdbc:".Length..]);
        Name = url.AbsolutePath[1..];
        Set(
            ("database.hostname", url.Host),
            ("database.port", $"{url.Port}"),
            ("database.user", "root"),
            ("database.include.list", Name),
            ("topic.prefix", "shop"));
        Set(settings);
        Run($"SET GLOBAL binlog_row_metadata = {metadata}");
    }

    public string Name { get; }

    public bool IsMariaDb => Database.Kind == "mariadb";

    /// <summary>The file and the position at which the log ends.</summary>
    public string[] End => Query(IsMariaDb ? "SHOW MASTER STATUS" : "SHOW BINARY LOG STATUS").Split(',');

    /// <summary>Formats a record as its operation and row, such as <c>c 1|apple</c>.</summary>
    public static string Show(SourceRecord record) => record.Value switch
    {
        Struct marker when marker.Schema.FieldOf("op") is null => $"{marker["status"]} {marker["event_count"]}",
        Struct change => $"{change["op"]} {Show((Struct?)(change["after"] ?? change["before"]))}",
        _ => $"tombstone {Show((Struct)record.Key!)}",
    };

    public static string Show(Struct? row) =>
        string.Join('|', row?.Schema.Fields.Select(field => ShowValue(row[field.Name])) ?? []);

    public static string ShowValue(object? value) => value switch
    {
        null => "null",
        byte[] bytes => Convert.ToHexString(bytes),
        Struct inner => Show(inner),
        object?[] items => string.Join(' ', items.Select(ShowValue)),
        _ => Convert.ToString(value, System.Globalization.CultureInfo.InvariantCulture)!,
    };

    /// <summary>Reads as many records as are expected, and compares them.</summary>
    public async Task<List<SourceRecord>> ExpectAsync(params string[] expected)
    {
        var records = await ReadAsync(expected.Length);
        Assert.Equal(expected, records.Select(Show));
        return records;
    }

    /// <summary>
    /// Reads and formats all records up to and including <paramref name="last"/>. Requires <c>max.batch.size=1</c>.
    /// </summary>
    public async Task<List<string>> ReadUntilAsync(string last)
    {
        var shown = new List<string>();
        while (shown.LastOrDefault() != last)
        {
            shown.AddRange((await ReadAsync(1)).Select(Show));
        }

        return shown;
    }

    /// <summary>A connection that stays open between statements.</summary>
    public Task<Session> OpenAsync() => new Server(new MariaDbConnector().Config.Parse(Settings)).OpenAsync(default);

    /// <summary>Creates the table <c>t</c> with the row 0, and reads that row.</summary>
    public async Task StartWithTableAsync()
    {
        Run("CREATE TABLE t (id INT PRIMARY KEY, a VARCHAR(500))", "INSERT INTO t VALUES (0, 'old')");
        await StartAsync();
        await ExpectAsync("r 0|old");
    }

    public async Task<string> ExpectFailureAsync() =>
        (await Assert.ThrowsAsync<ConnectException>(() => ReadAsync(1))).Message;

    protected override SourceConnector CreateConnector() =>
        IsMariaDb ? new MariaDbConnector() : new Connectors.MySql.MySqlConnector();
}
