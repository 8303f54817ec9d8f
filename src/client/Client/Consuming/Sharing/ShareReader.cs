using System.Collections.Concurrent;
using Milena.Model;

namespace Milena.Client;

/// <summary>
/// Runs the background work of a share consumer: its group membership, and one <see cref="ShareLane"/> (share session)
/// for each partition leader.
/// </summary>
internal sealed class ShareReader : IAsyncDisposable
{
    private const int NoLeader = -1;

    /// <summary>How long the first records wait for those of the other brokers.</summary>
    private static readonly TimeSpan FirstRecordsWait = TimeSpan.FromMilliseconds(200);

    private readonly ClusterLink _cluster;
    private readonly ShareConsumerOptions _options;
    private readonly string _group;
    private readonly string _memberId = Uuid.ToText(Guid.NewGuid());
    private readonly int _lane;
    private readonly ShareMember _member;
    private readonly CancellationTokenSource _closing;
    private readonly ConcurrentQueue<AcquiredRecords> _ready = new();
    private readonly ConcurrentQueue<AcquiredRecords> _firstReady = new();
    private readonly SemaphoreSlim _readerSignal = new(0);
    private readonly Lock _gate = new();
    private readonly Dictionary<int, ShareLane> _lanes = [];
    private IReadOnlyCollection<SharePartitionKey> _partitions = [];
    private Task _leaderRefresh = Task.CompletedTask;
    private volatile Exception? _failure;
    private ClientException? _partitionFailure;
    private bool _hasFirstRecords;
    private volatile bool _isDisposed;

    public ShareReader(ClusterLink cluster, string group, ShareConsumerOptions options)
    {
        _cluster = cluster;
        _group = group;
        _options = options;
        Pace = new ReadingPace(options.MaxBatchRecords, cluster.Options.Time);
        _lane = cluster.OpenLane();
        _closing = CancellationTokenSource.CreateLinkedTokenSource(cluster.Closing);
        _member = new ShareMember(
            cluster,
            new CoordinatorConnection(cluster, group, _lane),
            _memberId,
            options.Rack,
            ApplyAssignment,
            ReportFatalError);
    }

    public ReadingPace Pace { get; }

    public IReadOnlyCollection<TopicPartition> Assignment
    {
        get
        {
            lock (_gate)
            {
                return [.. _partitions.Select(partition => partition.Partition)];
            }
        }
    }

    public void Subscribe(IReadOnlyCollection<string> topics)
    {
        ObjectDisposedException.ThrowIf(_isDisposed, typeof(ShareConsumer<,>));
        ArgumentOutOfRangeException.ThrowIfZero(topics.Count);
        _cluster.TrackTopics(topics);
        _failure = null;
        _member.Subscribe([.. topics]);
    }

    /// <summary>Takes the next fetched records; null if there are none.</summary>
    public AcquiredRecords? Take()
    {
        if (!_firstReady.TryDequeue(out var records) && !_ready.TryDequeue(out records))
        {
            return null;
        }

        // Every broker gets its turn, even if one alone keeps the application busy.
        WakeLanes();
        return records;
    }

    /// <summary>Waits for the consumer's first records, and puts those with the most deliveries in front.</summary>
    /// <remarks>
    /// Kafka counts the deliveries of unread records. Consumers that each read one record, always the quickest
    /// broker's, would use up the deliveries of the other brokers' records.
    /// </remarks>
    public async ValueTask PrepareFirstRecordsAsync(CancellationToken cancellation)
    {
        if (_hasFirstRecords)
        {
            return;
        }

        while (_ready.IsEmpty)
        {
            await WaitAsync(cancellation).ConfigureAwait(false);
        }

        _hasFirstRecords = true;
        await WaitForOtherBrokersAsync(cancellation).ConfigureAwait(false);
        var fetched = new List<AcquiredRecords>();
        while (_ready.TryDequeue(out var records))
        {
            fetched.Add(records);
        }

        foreach (var records in fetched.OrderByDescending(records => records.Current.DeliveryCount))
        {
            _firstReady.Enqueue(records);
        }
    }

    /// <summary>Has the lanes fetch, and waits until there may be records.</summary>
    public async Task WaitAsync(CancellationToken cancellation)
    {
        ObjectDisposedException.ThrowIf(
            _isDisposed || _cluster.Closing.IsCancellationRequested, typeof(ShareConsumer<,>));
        if (_failure is { } failure)
        {
            throw failure;
        }

        // A partition's error is thrown only once.
        var partitionFailure = Interlocked.Exchange(ref _partitionFailure, null);
        if (partitionFailure is not null)
        {
            throw partitionFailure;
        }

        Pace.SetWaiting(true);
        try
        {
            WakeLanes();
            await _readerSignal.WaitAsync(cancellation).ConfigureAwait(false);
        }
        finally
        {
            Pace.SetWaiting(false);
        }
    }

    /// <returns>Why an acknowledgement since the last flush was lost; None if all are confirmed.</returns>
    public async Task<ErrorCode> FlushAsync(CancellationToken cancellation)
    {
        var brokers = SnapshotLanes().ConvertAll(lane => lane.Locks);
        await Task.WhenAll(brokers.Select(locks => locks.FlushAsync())).WaitAsync(cancellation).ConfigureAwait(false);
        var errors = brokers.ConvertAll(locks => locks.TakeError());
        return errors.Find(error => error != ErrorCode.None);
    }

    public async ValueTask DisposeAsync()
    {
        if (_isDisposed)
        {
            return;
        }

        _isDisposed = true;
        await _closing.CancelAsync().ConfigureAwait(false);
        using var timeout = new CancellationTokenSource(_cluster.Options.RequestTimeout, _cluster.Options.Time);
        await Task.WhenAll(SnapshotLanes().Select(lane => lane.CloseAsync(timeout.Token))).ConfigureAwait(false);
        await _member.LeaveAsync(timeout.Token).ConfigureAwait(false);
        while (Take() is { } records)
        {
            records.Drop();
        }

        await _cluster.CloseLaneAsync(_lane).ConfigureAwait(false);
        _readerSignal.Release();
    }

    private async Task WaitForOtherBrokersAsync(CancellationToken cancellation)
    {
        using var timeout = new CancellationTokenSource(FirstRecordsWait, _cluster.Options.Time);
        using var waiting = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellation);
        try
        {
            while (_ready.Count < SnapshotLanes().Count)
            {
                await WaitAsync(waiting.Token).ConfigureAwait(false);
            }
        }
        catch (OperationCanceledException) when (waiting.IsCancellationRequested)
        {
            cancellation.ThrowIfCancellationRequested();
        }
    }

    private void WakeLanes() => SnapshotLanes().ForEach(lane => lane.Wake());

    private List<ShareLane> SnapshotLanes()
    {
        lock (_gate)
        {
            return [.. _lanes.Values];
        }
    }

    private void ApplyAssignment(IReadOnlyCollection<SharePartitionKey> partitions)
    {
        lock (_gate)
        {
            _partitions = partitions;
        }

        DistributePartitionsToLeaders();
    }

    /// <summary>Gives each partition to the lane of its leader.</summary>
    private void DistributePartitionsToLeaders()
    {
        var view = _cluster.View;
        lock (_gate)
        {
            var partitionsByLeader = _partitions.ToLookup(key => FindLeader(view, key.Partition));
            Pace.SetBrokerCount(partitionsByLeader.Count);

            // Include the existing lanes, so that a former leader's lane stops fetching.
            var brokers = partitionsByLeader.Select(leader => leader.Key).Union(_lanes.Keys);
            foreach (var broker in brokers.Where(broker => broker >= 0).ToList())
            {
                if (!_lanes.TryGetValue(broker, out var lane))
                {
                    lane = new ShareLane(
                        _cluster, _group, _memberId, broker, _options, _lane, Pace, EnqueueRecords,
                        RequestLeaderRefresh, ReportFatalError, ReportPartitionError, _closing.Token);
                    _lanes.Add(broker, lane);
                }

                lane.SetPartitions(partitionsByLeader[broker]);
            }

            if (partitionsByLeader[NoLeader].Any() && !_closing.IsCancellationRequested)
            {
                RequestLeaderRefresh();
            }
        }
    }

    private static int FindLeader(ClusterView view, TopicPartition partition) =>
        view.Topics.GetValueOrDefault(partition.Topic)?.Find(partition.Partition)?.Leader ?? NoLeader;

    /// <summary>Starts a metadata refresh, unless one is running.</summary>
    private void RequestLeaderRefresh()
    {
        lock (_gate)
        {
            if (_leaderRefresh.IsCompleted)
            {
                _leaderRefresh = Task.Run(RefreshLeadersAsync);
            }
        }
    }

    private async Task RefreshLeadersAsync()
    {
        try
        {
            await Task.Delay(_cluster.Backoff.GetDelay(1), _cluster.Options.Time, _closing.Token).ConfigureAwait(false);
            await _cluster.RefreshAsync(_closing.Token).ConfigureAwait(false);
        }
        catch (Exception e) when (e is ClientException or OperationCanceledException or ObjectDisposedException)
        {
            // Continue with the old leaders. A broker that is no longer the leader reports an error, which causes
            // another refresh.
        }

        lock (_gate)
        {
            _leaderRefresh = Task.CompletedTask;
        }

        if (!_closing.IsCancellationRequested)
        {
            DistributePartitionsToLeaders();
        }
    }

    private void EnqueueRecords(AcquiredRecords records)
    {
        _ready.Enqueue(records);
        _readerSignal.Release();
    }

    private void ReportPartitionError(ClientException failure)
    {
        if (Interlocked.Exchange(ref _partitionFailure, failure) is null)
        {
            _readerSignal.Release();
        }
    }

    private void ReportFatalError(Exception failure)
    {
        _failure = failure;
        _readerSignal.Release();
    }
}
