using System.Buffers.Binary;
using System.Diagnostics;
using System.Globalization;
using System.Text;
using Milena.Benchmarks.Nexmark;
using Milena.Client;
using Milena.Support;

namespace Milena.Benchmarks;

/// <summary>
/// Builds a view over a table that is far larger than the node's memory, and the same view on a node that has room for
/// it. Then restarts the small node, and reads the table itself.
/// </summary>
internal sealed class SqlState(NodeProcess node, int rows)
{
    public const string Name = "sql-state";

    private const int NoteLength = 1000;
    private const int Partitions = 4;
    private const int Owners = 1000;

    /// <summary>One row in this many is replaced after the table is full, which makes the view read its state.</summary>
    private const int RowsPerUpdate = 5;

    /// <summary>A prime step visits each key once, and not in their order, which RocksDB would write faster.</summary>
    private const long KeyStep = 1_000_000_007;

    /// <summary>With this variable, .NET sizes its heap as in a container of 512 MiB.</summary>
    private const string ContainerVariable = "DOTNET_GCTotalPhysicalMemory";
    private const string ContainerBytes = "0x20000000";

    private readonly int _postgresPort = FreePorts.One();
    private readonly int _httpPort = FreePorts.One();

    /// <returns>The exit code: 1 for a wrong result, 2 for wrong arguments.</returns>
    public static async Task<int> RunAsync(string[] arguments)
    {
        var rows = 5_000_000;
        var isValid = arguments is [] || (arguments is [var count] && int.TryParse(count, out rows) && rows >= Owners);
        if (!isValid)
        {
            await Console.Error.WriteLineAsync($"Usage: Benchmarks {Name} [ROWS], with at least {Owners} rows");
            return 2;
        }

        using var node = new NodeProcess { Timeout = TimeSpan.FromMinutes(2) };
        try
        {
            await new SqlState(node, rows).CompareAsync();
            return 0;
        }
        catch (InvalidDataException e)
        {
            await Console.Error.WriteLineAsync(e.Message);
            return 1;
        }
    }

    private async Task CompareAsync()
    {
        StartNode("--set", $"ksql.state.memory.bytes={long.MaxValue}");
        await LoadTableAsync();
        Console.WriteLine($"{rows} rows of {NoteLength} bytes, and {rows / RowsPerUpdate} updates");
        var inMemory = await MeasureAsync("view, state in memory", BuildViewAsync);
        await QueryAsync("DROP MATERIALIZED VIEW sizes");
        node.Stop();

        node.Variables[ContainerVariable] = ContainerBytes;
        StartNode();
        var onDisk = await MeasureAsync("view, state on disk", BuildViewAsync);
        Console.WriteLine(FormattableString.Invariant($"speed on disk / in memory: {inMemory / onDisk:F2}"));
        node.Stop();

        StartNode();
        await MeasureAsync("first update after a restart", UpdateRowAsync);
        await MeasureAsync("first pull query of the table", () => CheckTotalAsync("length(note)", "notes"));
    }

    private void StartNode(params string[] settings) => node.Start(
    [
        "--sql-listen", $"127.0.0.1:{_httpPort}", "--postgres-listen", $"127.0.0.1:{_postgresPort}",
        .. NodeProcess.SmallCoordinators, .. settings,
    ]);

    private async Task LoadTableAsync()
    {
        await QueryAsync(
            "CREATE TABLE notes (id BIGINT PRIMARY KEY, owner INT, note STRING) "
                + $"WITH (KAFKA_TOPIC='notes', VALUE_FORMAT='JSON', PARTITIONS={Partitions})");
        await using var client = MilenaClient.Connect(node.Address);
        await using var producer = client.CreateProducer(new ProducerOptions());
        var random = new Random(1);
        var noise = new byte[NoteLength / 4 * 3];
        for (var number = 0L; number < rows + (rows / RowsPerUpdate); number++)
        {
            var id = number < rows ? number * KeyStep % rows : random.Next(rows);
            random.NextBytes(noise);
            await PostRowAsync(producer, id, random.Next(Owners), Convert.ToBase64String(noise));
        }

        await producer.FlushAsync();
    }

    private static async Task PostRowAsync(Producer producer, long id, int owner, string note)
    {
        var key = new byte[sizeof(long)];
        BinaryPrimitives.WriteInt64BigEndian(key, id);
        await producer.PostAsync("notes", key, Encoding.UTF8.GetBytes($$"""{"OWNER":{{owner}},"NOTE":"{{note}}"}"""));
    }

    private async Task BuildViewAsync()
    {
        await QueryAsync(
            "CREATE MATERIALIZED VIEW sizes AS SELECT owner, sum(length(note)) AS size FROM notes GROUP BY owner");
        await QueryAsync("REFRESH MATERIALIZED VIEW sizes");
        await CheckTotalAsync("size", "sizes");
    }

    /// <remarks>An INSERT would first read the whole topic, to look for its key in other partitions.</remarks>
    private async Task UpdateRowAsync()
    {
        await using var client = MilenaClient.Connect(node.Address);
        await using var producer = client.CreateProducer(new ProducerOptions());
        await PostRowAsync(producer, id: 0, owner: 0, new string('x', NoteLength));
        await producer.FlushAsync();
        await QueryAsync("REFRESH MATERIALIZED VIEW sizes");
        await CheckTotalAsync("size", "sizes");
    }

    private async Task CheckTotalAsync(string length, string table)
    {
        var total = Convert.ToInt64(
            await QueryAsync($"SELECT sum({length})::bigint FROM {table}"), CultureInfo.InvariantCulture);
        if (total != (long)rows * NoteLength)
        {
            throw new InvalidDataException($"The notes in {table} have {total} characters in all.");
        }
    }

    private async Task<object?> QueryAsync(string sql)
    {
        await using var server = AuctionSite.Connect(_postgresPort);
        await using var command = server.CreateCommand(sql);
        command.CommandTimeout = 0;
        return await command.ExecuteScalarAsync();
    }

    /// <returns>The elapsed time.</returns>
    private async Task<TimeSpan> MeasureAsync(string title, Func<Task> work)
    {
        var elapsed = TimeSpan.Zero;
        var usage = await Usage.MeasureAsync(node.ProcessId, async () =>
        {
            var began = Stopwatch.GetTimestamp();
            await work();
            elapsed = Stopwatch.GetElapsedTime(began);
        });
        Console.WriteLine(FormattableString.Invariant(
            $"{title,-32}{elapsed.TotalSeconds,8:F1} s{usage.Cpu.TotalSeconds,8:F1} CPU s{usage.PeakBytes >> 20,8} MiB at most"));
        return elapsed;
    }
}
