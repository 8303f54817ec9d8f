using Milena.Client;
using Milena.Model;

namespace Milena.Faults.Keys;

/// <summary>One client that works on random keys, one operation at a time, and records each.</summary>
/// <param name="number">Below <see cref="MaxWorkers"/>.</param>
/// <param name="reportRejection">Takes an error that no fault should cause.</param>
internal sealed class KeyWorker(
    string bootstrap, int number, Random random, Func<TimeSpan> clock, Action<string> reportRejection)
    : IAsyncDisposable
{
    private const int MaxWorkers = 1000;
    private const int MaxPauseMs = 30;
    private const int MaxPageRecords = 20;

    /// <summary>Shorter than most faults, so that calls end without a known outcome.</summary>
    private static readonly ClientOptions Options = new()
    {
        RequestTimeout = TimeSpan.FromSeconds(2),
        CallTimeout = TimeSpan.FromSeconds(3),
        Producer = new ProducerOptions { Linger = TimeSpan.Zero, DeliveryTimeout = TimeSpan.FromSeconds(5) },
    };

    private readonly MilenaClient _client = MilenaClient.Connect(
        bootstrap, Options with { ClientId = $"key-worker-{number}" });

    /// <summary>The version that this client has last seen of each key. It is often stale.</summary>
    private readonly Dictionary<string, long> _versions = KeyLoad.Keys.ToDictionary(key => key, _ => KeyVersion.None);

    private long _appends;
    private int _succeeded;

    /// <summary>
    /// A client that never writes gets no error from a deposed leader that still serves reads, and so stays with it.
    /// </summary>
    public bool OnlyReads { get; init; }

    /// <summary>To be read when the worker has stopped.</summary>
    public List<(string Key, KeyOperation Operation)> History { get; } = [];

    /// <summary>Acknowledged appends; reads if it <see cref="OnlyReads"/>.</summary>
    public int Succeeded => Volatile.Read(ref _succeeded);

    /// <param name="stopping">The current operation is completed first.</param>
    public async Task RunAsync(CancellationToken stopping)
    {
        while (!stopping.IsCancellationRequested)
        {
            var key = KeyLoad.Keys[random.Next(KeyLoad.Keys.Count)];
            if (OnlyReads || random.Next(2) == 0)
            {
                await ReadAsync(key);
            }

            if (!OnlyReads)
            {
                await (random.Next(20) == 0 ? ProduceAsync(key) : AppendAsync(key));
            }

            await Task.Delay(random.Next(MaxPauseMs), stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    public ValueTask DisposeAsync() => _client.DisposeAsync();

    private async Task ReadAsync(string key)
    {
        // The fourth kind of read takes a page from the last known version.
        const int Latest = 0;
        const int FromRandomVersion = 1;
        const int VersionOnly = 2;
        var known = Math.Max(_versions[key], 0);
        var kind = random.Next(4);
        var from = kind == FromRandomVersion ? random.NextInt64(known + 1) : known;
        var maxRecords = kind == VersionOnly ? 0 : random.Next(1, MaxPageRecords + 1);
        var began = clock();
        try
        {
            var page = await (kind == Latest
                ? _client.Keys.ReadLatestAsync<string, long>(KeyLoad.Topic, key)
                : _client.Keys.ReadPageAsync<string, long>(KeyLoad.Topic, key, from, maxRecords));
            var (first, last) = kind switch
            {
                Latest => (page.Version, page.Version),
                VersionOnly => (0, -1),
                _ => (from, page.NextVersion - 1 ?? page.Version),
            };
            var records = page.Records.Select(record => KeyedRecord.Of(record.Offset, record.Value)).ToArray();
            History.Add((key, new KeyRead(began, clock(), page.Version, first, last, records)));
            _versions[key] = page.Version;
            if (OnlyReads)
            {
                Interlocked.Increment(ref _succeeded);
            }
        }
        catch (ClientException e)
        {
            // A read that failed says nothing about the key.
            ReportUnlessRetriable(key, e);
        }
    }

    /// <summary>
    /// Sends a random append. Some are canceled almost immediately. Half carry an append ID and may be retried with it.
    /// </summary>
    private async Task AppendAsync(string key)
    {
        var expected = random.Next(10) switch
        {
            0 => KeyVersion.None,
            1 => KeyVersion.Any,
            _ => _versions[key],
        };
        var count = random.Next(3) == 0 ? random.Next(2, KeyedRecord.MaxPerAppend + 1) : 1;
        var append = BeginAppend(count, expected);
        using var cancellationSource =
            new CancellationTokenSource(random.Next(20) == 0 ? random.Next(1, 4) : Timeout.Infinite);
        var id = random.Next(2) == 0 ? $"{append.Number}" : null;
        append = await SendAsync(key, append, id, cancellationSource.Token);
        while (append.Outcome == AppendOutcome.Unknown && id is not null && random.Next(3) > 0)
        {
            var repeated = await SendAsync(key, append, id, CancellationToken.None);
            if (repeated.Outcome != AppendOutcome.Rejected)
            {
                append = repeated;
            }
        }

        CompleteAppend(key, append);
    }

    private async Task<KeyAppend> SendAsync(string key, KeyAppend append, string? id, CancellationToken cancellation)
    {
        var records = Enumerable.Range(0, append.Count)
            .Select(index => new KeyRecord<long>(KeyedRecord.ValueOf(append.Number, index)))
            .ToList();
        try
        {
            var version = await _client.Keys.AppendRecordsAsync(
                KeyLoad.Topic, key, append.Expected, records, appendId: id, cancellation: cancellation);
            return append with { Outcome = AppendOutcome.Acknowledged, Version = version };
        }
        catch (VersionConflictException e)
        {
            return append with { Outcome = AppendOutcome.Conflict, Version = e.ActualVersion };
        }
        catch (ClientException e)
        {
            ReportUnlessRetriable(key, e);
            return e.IsRetriable ? append : append with { Outcome = AppendOutcome.Rejected };
        }
        catch (OperationCanceledException) when (cancellation.IsCancellationRequested)
        {
            return append;
        }
    }

    private async Task ProduceAsync(string key)
    {
        var append = BeginAppend(count: 1, KeyVersion.Any);
        try
        {
            var position = await _client.SendAsync(KeyLoad.Topic, key, KeyedRecord.ValueOf(append.Number, 0));
            CompleteAppend(key, append with { Outcome = AppendOutcome.Acknowledged, Version = position.Offset });
        }
        catch (ClientException)
        {
            CompleteAppend(key, append);
        }
    }

    private KeyAppend BeginAppend(int count, long expected) =>
        new(clock(), TimeSpan.MaxValue, (++_appends * MaxWorkers) + number, count, expected, AppendOutcome.Unknown);

    private void CompleteAppend(string key, KeyAppend append)
    {
        History.Add((key, append with { Ended = clock() }));
        _versions[key] = Math.Max(_versions[key], append.Version);
        if (append.Outcome == AppendOutcome.Acknowledged)
        {
            Interlocked.Increment(ref _succeeded);
        }
    }

    private void ReportUnlessRetriable(string key, ClientException error)
    {
        if (!error.IsRetriable)
        {
            reportRejection($"key {key}: {error.Code}: {error.Message}");
        }
    }
}
