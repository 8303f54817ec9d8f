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

    /// <summary>Polls cost the node CPU time, and it commits only once in four of these intervals.</summary>
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(10);

    private readonly NodeProcess _node = new();
    private readonly int _httpPort = FreePorts.One();
    private readonly int _postgresPort = FreePorts.One();
    private readonly NpgsqlDataSource _postgres;
    private readonly SqlClient _http;
    private readonly MilenaClient _client;
    private readonly AuctionSite _measuredSite;

    public MilenaRunner()
    {
        _postgres = AuctionSite.Connect(_postgresPort);
        _http = new SqlClient($"http://127.0.0.1:{_httpPort}");
        _client = MilenaClient.Connect(_node.Address);
        _measuredSite = new AuctionSite(_postgres, _client);
        SampleSite = new AuctionSite(_postgres, _client, prefix: "sample_");
    }

    public AuctionSite SampleSite { get; }

    /// <summary>Starts the node, loads the events, and restarts the node to free the memory used for loading.</summary>
    /// <param name="settings">Further settings of the node, as <c>name=value</c>.</param>
    public async Task StartAsync(NexmarkInput input, IEnumerable<string> settings)
    {
        string[] arguments =
            [
                "--sql-listen", $"127.0.0.1:{_httpPort}", "--postgres-listen", $"127.0.0.1:{_postgresPort}",
                .. NodeProcess.SmallCoordinators,

                // A dropped result must not be deleted during the next measurement.
                "--set", "log.segment.delete.delay.ms=0",
                .. settings.SelectMany(setting => new[] { "--set", setting }),
            ];
        _node.Start(arguments);
        await SampleSite.LoadAsync(input.Sample);
        await _measuredSite.LoadAsync(input.Measured);
        _node.Stop();
        _node.Start(arguments);
    }

    /// <summary>
    /// Runs the query on the sample, which leaves its result under the query's name, and then on the measured input.
    /// </summary>
    public async Task<Usage> MeasureAsync(NexmarkQuery query)
    {
        await RunAsync(SampleSite, query, query.Name);
        var result = $"measured_{query.Name}_result";
        var usage = await RunAsync(_measuredSite, query, result);
        await _measuredSite.DropAsync(query, result);
        return usage;
    }

    public async ValueTask DisposeAsync()
    {
        _http.Dispose();
        await _postgres.DisposeAsync();
        await _client.DisposeAsync();
        _node.Dispose();
    }

    private async Task<Usage> RunAsync(AuctionSite site, NexmarkQuery query, string result)
    {
        try
        {
            return await Usage.MeasureAsync(_node.ProcessId, async () =>
            {
                await site.StartAsync(query, result, CommitIntervalMs);
                await WhenCommittedAsync(site, query, result);
            });
        }
        finally
        {
            await _http.ExecuteAsync("TERMINATE ALL");
        }
    }

    private async Task WhenCommittedAsync(AuctionSite site, NexmarkQuery query, string result)
    {
        using var timer = new PeriodicTimer(PollInterval);
        for (var polls = 1; !await site.HasCommittedAsync(query, result); polls++)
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
