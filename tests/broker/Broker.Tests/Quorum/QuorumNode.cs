using System.Collections.Concurrent;
using System.Net;
using Milena.Metadata.Image;
using Milena.Metadata.Log;
using Milena.Metadata.Quorum;
using Milena.Protocol;
using Milena.Storage;
using Milena.Support;

namespace Milena.Broker.Tests.Quorum;

/// <summary>
/// A complete quorum replica with a real directory and a loopback port. Records the commits that it applies.
/// </summary>
internal sealed class QuorumNode : IMetadataLogListener, IDiskErrorSink, IAsyncDisposable
{
    /// <summary>
    /// Long timeouts, so that a stalled test machine causes no election. A leader stays until it resigns or its process
    /// is detected as down. An election without a winner is repeated well within the tests' timeout.
    /// </summary>
    public static readonly QuorumSettings LongTimeouts = new()
    {
        FetchTimeoutMs = 15_000,
        RequestTimeoutMs = 60_000,
        VoterChangeMaxMs = 600_000,
    };

    private readonly ConcurrentDictionary<string, TaskCompletionSource> _pendingAppends = new();
    private readonly TestSignal _changed = new();
    private readonly string _directory;
    private bool _wasClean = true;
    private (QuorumLog Log, LogEnvironment Environment)? _files;

    public QuorumNode(int id, string root)
    {
        Id = id;
        _directory = Path.Combine(root, $"node-{id}");
        // The port stays reserved for this node while the node is down.
        Port = FreePorts.One();
        Transport = TcpQuorumTransport.Bind(new IPEndPoint(IPAddress.Loopback, Port), TimeProvider.System);
    }

    public int Id { get; }

    public int Port { get; }

    public TcpQuorumTransport Transport { get; private set; }

    public ReplicatedMetadataLog? Log { get; private set; }

    /// <summary>
    /// The topics applied since the last start, in commit order. Topics from a snapshot are ordered by name.
    /// </summary>
    public ConcurrentQueue<string> Topics { get; } = [];

    public ConcurrentQueue<IRequestMessage> ReceivedRequests { get; } = [];

    /// <summary>The metadata built from the committed records.</summary>
    public MetadataStore Store { get; private set; } = new();

    /// <summary>The number of snapshots loaded since the last start.</summary>
    public volatile int Snapshots;

    public QuorumSettings Settings { get; set; } = LongTimeouts;

    public MetadataLogSettings LogSettings { get; init; } = new();

    /// <summary>The epoch in which this node is the leader, or 0 if it is not the leader.</summary>
    public volatile int LeadsInEpoch;

    public Voter Voter => new(MachineFixture.KeyOf(Id), [new QuorumEndpoint("QUORUM", "127.0.0.1", (ushort)Port)]);

    public void Start(VoterSet first, params QuorumPeer[] bootstrap)
    {
        if (Log is not null)
        {
            Transport = TcpQuorumTransport.Bind(new IPEndPoint(IPAddress.Loopback, Port), TimeProvider.System);
        }

        Topics.Clear();
        Store = new MetadataStore();
        LeadsInEpoch = 0;
        Snapshots = 0;
        var environment = new LogEnvironment(PhysicalDisk.Instance, StallFreeClock.Instance, new Random(Id), this);
        var self = new QuorumIdentity("cluster", Voter.Key, Voter.Endpoints);
        var log = QuorumLog.Open(_directory, _wasClean, environment, LogSettings);
        _files = (log, environment);
        var transport = new RecordingTransport(Transport, ReceivedRequests);
        Log = ReplicatedMetadataLog.Open(
            new QuorumConfiguration(self, first, [.. bootstrap], Settings),
            log,
            transport,
            environment,
            new Random(Id));
        Log.Start(this);
    }

    /// <summary>Scrubs the running replica's files with hardly a pause, until the result is disposed.</summary>
    public LogScrubber StartScrubber()
    {
        var (log, environment) = _files!.Value;
        var settings = new ScrubSettings(BytesPerSecond: 1 << 30, Interval: TimeSpan.FromMilliseconds(1));
        var scrubber = MetadataScrubber.Create(Log!, log, settings, environment);
        scrubber.Start();
        return scrubber;
    }

    public async Task KillAsync()
    {
        _wasClean = false;
        await Log!.AbandonAsync();
    }

    public async Task StopAsync()
    {
        _wasClean = true;
        await Log!.DisposeAsync();
    }

    /// <summary>Completes when the record is committed and applied here.</summary>
    public Task AppendAsync(string topic)
    {
        var applied =
            _pendingAppends[topic] = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Log!.Append(LeadsInEpoch, [new TopicRecord { Name = topic, TopicId = Guid.NewGuid() }]);
        return applied.Task.InTime($"node {Id} applies the topic {topic}");
    }

    /// <summary>
    /// Checks a condition whenever one of the nodes has applied records, or its role, leader or voters have changed.
    /// </summary>
    public static Task WhenAsync(IEnumerable<QuorumNode> nodes, Func<bool> holds, string what) =>
        Wait.WhenAsync(
            () => Task.WhenAny(nodes.SelectMany(node => new[] { node._changed.Next(), node.Log!.NextChange() })),
            holds,
            expected: what);

    /// <inheritdoc cref="WhenAsync(IEnumerable{QuorumNode}, Func{bool}, string)"/>
    public Task WhenAsync(Func<bool> holds, string what) => WhenAsync([this], holds, what);

    /// <summary>
    /// Waits for a leader that all these nodes follow. Until then, one of them may start another election.
    /// </summary>
    public static async Task<QuorumNode> WaitForLeaderAsync(params QuorumNode[] nodes)
    {
        QuorumNode? leader = null;
        await WhenAsync(nodes, TryFindCommonLeader, "a leader that all follow");
        return leader!;

        bool TryFindCommonLeader()
        {
            leader = nodes.FirstOrDefault(node => node.LeadsInEpoch > 0);
            if (leader is null)
            {
                return false;
            }

            var epoch = leader.LeadsInEpoch;
            var statuses = nodes.Select(node => node.Log!.Status);
            return statuses.All(status => status.LeaderId == leader.Id && status.Epoch == epoch);
        }
    }

    public ValueTask DisposeAsync() => Log?.AbandonAsync() ?? Transport.DisposeAsync();

    void IMetadataLogListener.Committed(IReadOnlyList<IMessage> records, long lastOffset, int epoch, bool isSnapshot)
    {
        if (isSnapshot)
        {
            Topics.Clear();
            Snapshots++;
        }

        Store.Apply(records, lastOffset, epoch, isSnapshot);
        foreach (var topic in records.OfType<TopicRecord>())
        {
            Topics.Enqueue(topic.Name);
            _pendingAppends.GetValueOrDefault(topic.Name)?.TrySetResult();
        }

        _changed.Notify();
    }

    void IMetadataLogListener.BecameLeader(int epoch)
    {
        LeadsInEpoch = epoch;
        _changed.Notify();
    }

    void IMetadataLogListener.LostLeadership(Exception? cause)
    {
        LeadsInEpoch = 0;
        _changed.Notify();
    }

    void IDiskErrorSink.DiskFailed(string logDirectory, Exception error) =>
        Assert.Fail($"The disk failed under {logDirectory}: {error}");

    private sealed class RecordingTransport(IQuorumTransport inner, ConcurrentQueue<IRequestMessage> received)
        : IQuorumTransport
    {
        public event Action<QuorumPeer>? Rejected
        {
            add => inner.Rejected += value;
            remove => inner.Rejected -= value;
        }

        public void Serve(QuorumRequestHandler handler) => inner.Serve((request, stopping) =>
        {
            received.Enqueue(request);
            return handler(request, stopping);
        });

        public Task<IResponseMessage?> SendAsync(QuorumPeer to, IRequestMessage request, TimeSpan timeout) =>
            inner.SendAsync(to, request, timeout);

        public ValueTask DisposeAsync() => inner.DisposeAsync();
    }
}
