using Milena.Connect.Api;
using Milena.Connectors.SqlServer;
using Milena.Connectors.Tests.Jdbc;
using Milena.Connectors.Tests.MySql;
using Milena.Support;

namespace Milena.Connectors.Tests.SqlServer;

/// <summary>Runs the CDC connector on a real SQL Server if one is configured, and otherwise on the mock.</summary>
internal sealed class CapturedTables : Capture, IAsyncDisposable
{
    private readonly RealServer? _real;
    private int _marks;

    public CapturedTables(params (string Name, string Value)[] settings)
        : this(RealServer.IsGiven ? new RealServer() : null) => Set(settings);

    private CapturedTables(RealServer? real)
        : base(real?.Database ?? new TestDatabase("sqlserver", ""))
    {
        _real = real;
        Set(real?.Settings()
            ?? [("database.hostname", "stand-in.invalid"), ("database.user", "capture"), ("database.names", "shop")]);
        Set(("topic.prefix", "live"), ("schema.include.list", "dbo"), ("poll.interval.ms", "20"));
        if (real is null)
        {
            StandIn = new StandIn();
            Commit("EXEC sys.sp_cdc_enable_db");
        }
        else
        {
            Run(
                "EXEC sys.sp_cdc_enable_db", "CREATE SCHEMA tests", "CREATE TABLE tests.marks (id int)",
                "EXEC sys.sp_cdc_enable_table @source_schema = 'tests', @source_name = 'marks', @role_name = NULL");
        }
    }

    /// <summary>Null on a real server.</summary>
    public StandIn? StandIn { get; }

    public string Name => Settings["database.names"]!;

    /// <summary>Runs one transaction, and waits until the capture job has copied it.</summary>
    public void Commit(params string[] statements)
    {
        if (StandIn is null)
        {
            Run(statements.Length > 1 ? ["BEGIN TRANSACTION", .. statements, "COMMIT"] : statements);
            // Once this marker row has been captured, all earlier changes have been captured too.
            Run($"INSERT INTO tests.marks VALUES ({++_marks})");
            Wait.Until(
                () => Query("SELECT MAX(id) FROM cdc.tests_marks_CT") == $"{_marks}",
                () => "the capture job, which needs SQL Server Agent");
        }

        StandIn?.Commit(statements);
    }

    public void Create(string table = "t", string columns = "id int PRIMARY KEY, a nvarchar(50)")
    {
        Commit($"CREATE TABLE dbo.{table} ({columns})");
        Enable(table, table);
    }

    public void Enable(string table, string instance) =>
        Commit(
            $"EXEC sys.sp_cdc_enable_table @source_schema = 'dbo', @source_name = '{table}', @role_name = NULL, @capture_instance = '{instance}'");

    public void Disable(string table, string instance) =>
        Commit(
            $"EXEC sys.sp_cdc_disable_table @source_schema = 'dbo', @source_name = '{table}', @capture_instance = '{instance}'");

    /// <summary>Removes the changes before the last commit.</summary>
    public void CleanUp(string instance) => Commit(
        (StandIn is null ? "DECLARE @end binary(10) = sys.fn_cdc_get_max_lsn(); " : "")
        + $"EXEC sys.sp_cdc_cleanup_change_table @capture_instance = '{instance}', @low_water_mark = @end");

    /// <summary>Creates the table <c>t</c> with the row 0, and reads that row.</summary>
    public async Task StartWithTableAsync()
    {
        Create();
        Commit("INSERT INTO dbo.t (id, a) VALUES (0, 'old')");
        await StartAsync();
        await ExpectAsync("r 0|old");
    }

    public async Task<List<SourceRecord>> ExpectAsync(params string[] expected)
    {
        var records = await ReadAsync(expected.Length);
        Assert.Equal(expected, records.Select(CapturedServer.Show));
        return records;
    }

    public async Task<string> ExpectFailureAsync() =>
        (await Assert.ThrowsAsync<ConnectException>(() => ReadAsync(1))).Message;

    async ValueTask IAsyncDisposable.DisposeAsync()
    {
        await DisposeAsync();
        StandIn?.Dispose();
        _real?.Dispose();
    }

    protected override SourceConnector CreateConnector() =>
        StandIn is { } server
            ? new SqlServerConnector((_, _) => Task.FromResult(server.Open()))
            : new SqlServerConnector();
}
