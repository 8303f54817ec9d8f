using Milena.Client;
using Milena.Client.Sql;
using Milena.Support;
using Npgsql;

namespace Milena.Benchmarks.Nexmark;

/// <summary>Measures queries on one node, which is both the broker and the SQL server.</summary>
internal sealed class MilenaRunner : IAsyncDisposable
{
    /// <summary>Matches the maximum latency of Flink's mini-batches.</summary>
    private const int CommitIntervalMs = 2000;

    private const int PollsPerStateCheck = 10;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(10);

    private readonly NodeProcess _node = new();
    private readonly int _httpPort = FreePorts.One();
    private readonly int _postgresPort = FreePorts.One();
    private readonly NpgsqlDataSource _postgres;
    private readonly SqlClient _http;
    private readonly MilenaClient _client;

    public MilenaRunner()
    {
        _postgres = AuctionSite.Connect(_postgresPort);
        _http = new SqlClient($"http://127.0.0.1:{_httpPort}");
        _client = MilenaClient.Connect(_node.Address);
        Site = new AuctionSite(_postgres, _client);
    }

    public AuctionSite Site { get; }

    /// <summary>Starts the node, loads the events, and restarts the node to free the memory used for loading.</summary>
    public async Task StartAsync(EventGenerator events)
    {
        string[] arguments =
            [
                "--sql-listen", $"127.0.0.1:{_httpPort}", "--postgres-listen", $"127.0.0.1:{_postgresPort}",
                .. NodeProcess.SmallCoordinators,
            ];
        _node.Start(arguments);
        await Site.LoadAsync(events);
        _node.Stop();
        _node.Start(arguments);
    }

    /// <summary>
    /// Runs the query twice. The first run warms up; the second is measured, and leaves its result under the query's
    /// name.
    /// </summary>
    public async Task<Usage> MeasureAsync(NexmarkQuery query)
    {
        await RunAsync(query, $"{query.Name}_warm_up");
        return await RunAsync(query, query.Name);
    }

    public async ValueTask DisposeAsync()
    {
        _http.Dispose();
        await _postgres.DisposeAsync();
        await _client.DisposeAsync();
        _node.Dispose();
    }

    private async Task<Usage> RunAsync(NexmarkQuery query, string result)
    {
        try
        {
            return await Usage.MeasureAsync(_node.ProcessId, async () =>
            {
                await Site.StartAsync(query, result, CommitIntervalMs);
                await WhenCommittedAsync(query, result);
            });
        }
        finally
        {
            await _http.ExecuteAsync("TERMINATE ALL");
        }
    }

    private async Task WhenCommittedAsync(NexmarkQuery query, string result)
    {
        using var timer = new PeriodicTimer(PollInterval);
        for (var polls = 1; !await Site.HasCommittedAsync(query, result); polls++)
        {
            await timer.WaitForNextTickAsync();
            if (polls % PollsPerStateCheck == 0 && await _http.ListQueriesAsync() is [{ State: "ERROR", Id: var id }])
            {
                throw new InvalidOperationException(
                    _node.Output.Split('\n').LastOrDefault(line => line.Contains(id, StringComparison.Ordinal)));
            }

            if (polls * PollInterval > Timeout)
            {
                throw new TimeoutException($"The input is not committed after {Timeout}.");
            }
        }
    }
}
