using System.Threading.Channels;
using Milena.Metadata.Image;
using Milena.Metadata.Log;
using Milena.Metadata.Quorum;
using Milena.Metadata.Snapshots;
using Milena.Model;
using Milena.Protocol;
using Milena.Storage;
using Milena.Support;
using static Milena.Broker.Tests.Quorum.MachineFixture;

namespace Milena.Broker.Tests.Quorum;

/// <summary>
/// A voter with a real disk, whose leader makes it remove records that were never committed. The test plays the leader.
/// </summary>
public sealed class QuorumTruncationTests : IAsyncLifetime
{
    private const int Leader = 2;
    private const int LeaderEpoch = 4;

    private readonly string _root = Directory.CreateTempSubdirectory("milena-truncation-").FullName;
    private readonly VoterSet _voters = VoterSet.Of(VoterOf(1), VoterOf(2), VoterOf(3));
    private readonly ScriptedTransport _transport = new();
    private readonly PassiveListener _listener = new();
    private readonly LogEnvironment _environment;
    private readonly ReplicatedMetadataLog _voter;

    public QuorumTruncationTests()
    {
        _environment = new LogEnvironment(PhysicalDisk.Instance, StallFreeClock.Instance, new Random(1), _listener);
        var self = new QuorumIdentity(ClusterId, KeyOf(1), VoterOf(1).Endpoints);
        var settings = QuorumNode.LongTimeouts with { ElectionTimeoutMs = 60_000 };
        _voter = ReplicatedMetadataLog.Open(
            new QuorumConfiguration(self, _voters, [], settings),
            OpenLog("voter"),
            _transport,
            _environment,
            new Random(1));
    }

    public async Task InitializeAsync()
    {
        _voter.Start(_listener);
        await _transport.DeliverAsync(CreateBeginEpochRequest(Leader, LeaderEpoch));
        var fetch = await _transport.TakeFetchAsync(offset: 0);
        fetch.SetResult(CreateFetchResponse(Leader, LeaderEpoch, 0, [.. Batch(0, 1, 4), .. Batch(4, 3, 4)]));
    }

    public async Task DisposeAsync()
    {
        await _voter.AbandonAsync();
        Directory.Delete(_root, recursive: true);
    }

    [Fact]
    public async Task A_voter_that_crashes_after_a_truncation_has_lost_no_records()
    {
        var fetch = await _transport.TakeFetchAsync(offset: 8);
        fetch.SetResult(CreateFetchResponse(Leader, LeaderEpoch, 0, diverging: (1, 4)));
        await _transport.TakeFetchAsync(offset: 4);

        var outline = await CrashAndReadOutlineAsync();

        Assert.Equal(4, outline.EndOffset);
        Assert.Null(outline.Lost);
    }

    [Fact]
    public async Task A_voter_that_crashes_after_a_snapshot_of_an_older_epoch_replaced_its_log_has_lost_no_records()
    {
        await SendSnapshotAsync(new SnapshotId(10, 2));
        await _transport.TakeFetchAsync(offset: 10);

        var outline = await CrashAndReadOutlineAsync();

        Assert.Equal(10, outline.EndOffset);
        Assert.Null(outline.Lost);
    }

    [Fact]
    public void A_flush_that_ends_after_a_truncation_does_not_restore_the_old_extent()
    {
        using (var log = OpenLog("late-flush"))
        {
            var outline = log.Outline(_voters);
            log.BeginCheckpoints(outline.ExtentOf(KeyOf(1)));
            log.Append(Batch(0, 1, 4));
            outline.Appended(Batch(0, 1, 4));
            var (oldGeneration, oldExtent) = (outline.Generation, outline.ExtentOf(KeyOf(1)));
            var disk = new QuorumDisk(log, electionWritten: _ => { }, flushed: (_, _) => { }, failed: _ => { });

            outline.TruncateTo(0);
            disk.WriteExtent(outline.Generation, outline.ExtentOf(KeyOf(1)));
            log.TruncateTo(0);
            disk.WriteExtent(oldGeneration, oldExtent);
        }

        using var reopened = OpenLog("late-flush");
        Assert.Null(reopened.Outline(_voters).Lost);
    }

    private QuorumLog OpenLog(string name) =>
        QuorumLog.Open(Path.Combine(_root, name), wasCleanShutdown: false, _environment, new MetadataLogSettings());

    private async Task<LogOutline> CrashAndReadOutlineAsync()
    {
        await _voter.AbandonAsync();
        using var log = OpenLog("voter");
        return log.Outline(_voters);
    }

    private async Task SendSnapshotAsync(SnapshotId id)
    {
        var offer = CreateFetchResponse(Leader, LeaderEpoch, 0);
        offer.Responses[0].Partitions[0].SnapshotId = new() { EndOffset = id.EndOffset, Epoch = id.Epoch };
        var fetch = await _transport.TakeFetchAsync(offset: 8);
        fetch.SetResult(offer);

        var bytes = CreateSnapshotBytes(id);
        var piece = new FetchSnapshotResponse.PartitionSnapshot
        {
            SnapshotId = new() { EndOffset = id.EndOffset, Epoch = id.Epoch },
            CurrentLeader = new() { LeaderId = Leader, LeaderEpoch = LeaderEpoch },
            Size = bytes.Length,
            UnalignedRecords = new Records(bytes),
        };
        var fetchSnapshot = await _transport.TakeFetchSnapshotAsync();
        fetchSnapshot.SetResult(
            new FetchSnapshotResponse { Topics = [new() { Name = TopicNames.ClusterMetadata, Partitions = [piece] }] });
    }

    private byte[] CreateSnapshotBytes(SnapshotId id)
    {
        var store = new MetadataStore();
        store.Apply([new TopicRecord { Name = "orders", TopicId = Guid.NewGuid() }], id.EndOffset - 1, id.Epoch, false);
        using var log = OpenLog("leader");
        log.Append(Batch(0, id.Epoch, (int)id.EndOffset));
        Assert.Equal(id, log.WriteSnapshot(store.Current, voters: null));
        return log.ReadSnapshot(id, position: 0, maxBytes: int.MaxValue).Piece;
    }

    /// <summary>Holds the voter's requests until the test answers them.</summary>
    private sealed class ScriptedTransport : IQuorumTransport
    {
        private readonly Channel<(IRequestMessage Request, TaskCompletionSource<IResponseMessage?> Reply)> _sent =
            Channel.CreateUnbounded<(IRequestMessage, TaskCompletionSource<IResponseMessage?>)>();
        private QuorumRequestHandler? _handler;

        public event Action<QuorumPeer>? Rejected
        {
            add { }
            remove { }
        }

        public void Serve(QuorumRequestHandler handler) => _handler = handler;

        public Task<IResponseMessage?> SendAsync(QuorumPeer to, IRequestMessage request, TimeSpan timeout)
        {
            var reply = new TaskCompletionSource<IResponseMessage?>();
            _sent.Writer.TryWrite((request, reply));
            return reply.Task;
        }

        public async Task DeliverAsync(IRequestMessage request) => await _handler!(request, CancellationToken.None);

        public Task<TaskCompletionSource<IResponseMessage?>> TakeFetchAsync(long offset)
        {
            return TakeAsync(IsExpected).InTime($"a fetch from offset {offset}");

            bool IsExpected(IRequestMessage request) =>
                request is FetchRequest { Topics: [{ Partitions: [var partition] }] }
                && (partition.CurrentLeaderEpoch, partition.FetchOffset) == (LeaderEpoch, offset);
        }

        public Task<TaskCompletionSource<IResponseMessage?>> TakeFetchSnapshotAsync() =>
            TakeAsync(request => request is FetchSnapshotRequest).InTime("a fetch of the snapshot");

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;

        /// <summary>Fails the requests before the expected one, such as a fetch during a slow flush.</summary>
        private async Task<TaskCompletionSource<IResponseMessage?>> TakeAsync(Func<IRequestMessage, bool> isExpected)
        {
            while (true)
            {
                var (request, reply) = await _sent.Reader.ReadAsync();
                if (isExpected(request))
                {
                    return reply;
                }

                reply.SetResult(null);
            }
        }
    }

    private sealed class PassiveListener : IMetadataLogListener, IDiskErrorSink
    {
        public void Committed(IReadOnlyList<IMessage> records, long lastOffset, int epoch, bool isSnapshot)
        {
        }

        public void BecameLeader(int epoch)
        {
        }

        public void LostLeadership(Exception? cause)
        {
        }

        public void DiskFailed(string logDirectory, Exception error) => Assert.Fail($"The disk failed: {error}");
    }
}
