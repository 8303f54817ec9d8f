using System.Collections.Concurrent;
using System.Diagnostics;
using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Platform;

namespace Milena.Sql.Server.Transactions;

/// <summary>The producers with which a node commits the rows of sessions. Thread-safe.</summary>
/// <remarks>
/// A transaction that a killed node leaves open holds back the readers of its partitions. Its timeout is short, and a
/// node with a name aborts such transactions when it starts.
/// </remarks>
internal sealed partial class CommitProducers : IAsyncDisposable
{
    private const int MaxProducers = 32;

    /// <summary>A larger commit gets a producer of its own, with a second more for each MiB.</summary>
    private const long MaxUsualBytes = 8 << 20;

    private static readonly TimeSpan UsualTimeout = TimeSpan.FromSeconds(30);

    /// <summary>The default of <c>transaction.max.timeout.ms</c>.</summary>
    private static readonly TimeSpan MaxTimeout = TimeSpan.FromMinutes(15);

    /// <summary>Coordinators forget a transactional id that is not used.</summary>
    private static readonly TimeSpan MaxIdleTime = TimeSpan.FromHours(1);

    private readonly MilenaClient _client;
    private readonly ProducerOptions _options;
    private readonly Lazy<Producer> _plain;
    private readonly ILogger _logger;
    private readonly string _nodePrefix;
    private readonly string _runPrefix;
    private readonly SemaphoreSlim _slots = new(MaxProducers);
    private readonly ConcurrentStack<(Producer Producer, long IdleSince)> _idle = [];
    private readonly CancellationTokenSource _stopping = new();
    private readonly Task _fencing = Task.CompletedTask;
    private int _lastNumber;

    public CommitProducers(MilenaClient client, SqlOptions options, ILogger logger)
    {
        _client = client;
        _logger = logger;

        // A commit has all its records when it begins, so waiting for more would only delay it.
        _options = client.Options.Producer.WithAllAcks() with { Linger = TimeSpan.Zero };
        _plain = new Lazy<Producer>(() => client.CreateProducer(_options));
        IdPrefix = $"_confluent-ksql-{options.ServiceId}commit_";
        _nodePrefix = $"{IdPrefix}{options.NodeName}_";
        _runPrefix = $"{_nodePrefix}{Guid.NewGuid():N}_";
        if (options.NodeName is not null)
        {
            _fencing = SupervisedLoop.Ends(NoteLeftTransaction).Start(AbortEarlierRunsAsync, _stopping.Token);
        }
    }

    /// <summary>What all transactional ids begin with, on any node.</summary>
    public string IdPrefix { get; }

    /// <summary>The producer that all commits without a Kafka transaction share.</summary>
    public Producer Plain => _plain.Value;

    /// <param name="bytes">The size of the commit.</param>
    public async Task<Lease> RentAsync(long bytes, CancellationToken cancellation)
    {
        await _slots.WaitAsync(cancellation);
        if (bytes > MaxUsualBytes)
        {
            var timeout = UsualTimeout + TimeSpan.FromSeconds(bytes >> 20);
            return new Lease(this, CreateProducer(timeout < MaxTimeout ? timeout : MaxTimeout), isPooled: false);
        }

        while (_idle.TryPop(out var idle))
        {
            if (Stopwatch.GetElapsedTime(idle.IdleSince) < MaxIdleTime)
            {
                return new Lease(this, idle.Producer, isPooled: true);
            }

            CloseInBackground(idle.Producer);
        }

        return new Lease(this, CreateProducer(UsualTimeout), isPooled: true);
    }

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        await _fencing;
        if (_plain.IsValueCreated)
        {
            CloseInBackground(_plain.Value);
        }

        while (_idle.TryPop(out var idle))
        {
            await idle.Producer.DisposeAsync();
        }
    }

    private Producer CreateProducer(TimeSpan timeout) => _client.CreateProducer(
        _options with
        {
            TransactionalId = $"{_runPrefix}{Interlocked.Increment(ref _lastNumber)}",
            TransactionTimeout = timeout,
            DeliveryTimeout = timeout,
        });

    /// <summary>Closing aborts a transaction or flushes records, which takes long while a broker is away.</summary>
    private void CloseInBackground(Producer producer) =>
        _ = SupervisedLoop.Ends(NoteLeftTransaction)
            .Start(() => producer.DisposeAsync().AsTask(), CancellationToken.None);

    private async Task AbortEarlierRunsAsync()
    {
        var open = await _client.Admin.ListTransactionsAsync(["Ongoing"], cancellation: _stopping.Token);
        var ids = open.Select(transaction => transaction.TransactionalId)
            .Where(id => id.StartsWith(_nodePrefix, StringComparison.Ordinal))
            .Where(id => !id.StartsWith(_runPrefix, StringComparison.Ordinal));
        var fenced = await _client.Admin.FenceProducersAsync(ids, _stopping.Token);
        fenced.ThrowIfFailed();
    }

    private void NoteLeftTransaction(Exception error) => LeftToTimeout(_logger, error.Message);

    [LoggerMessage(Level = LogLevel.Debug, Message = "An unfinished SQL commit may stay until its timeout: {Reason}")]
    private static partial void LeftToTimeout(ILogger log, string reason);

    /// <summary>One commit's use of a producer.</summary>
    public sealed class Lease(CommitProducers owner, Producer producer, bool isPooled) : IDisposable
    {
        public Producer Producer => producer;

        /// <summary>Whether the transaction is known to have ended, so that the producer can begin another.</summary>
        public bool HasEnded { get; set; }

        public void Dispose()
        {
            if (isPooled && HasEnded && !owner._stopping.IsCancellationRequested)
            {
                owner._idle.Push((producer, Stopwatch.GetTimestamp()));
            }
            else
            {
                owner.CloseInBackground(producer);
            }

            owner._slots.Release();
        }
    }
}
