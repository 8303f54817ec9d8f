using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Time.Testing;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Network;
using Milena.Protocol;
using Milena.Replication;
using Milena.Storage;
using Milena.Support;

namespace Milena.Broker.Tests.Replication;

/// <summary>
/// Broker 1 is elected after silently losing a record in a power loss. Broker 2 has the record but starts slowly.
/// </summary>
public sealed class TakeoverWaitTests
{
    private static readonly TopicPartition Orders = new(TestCluster.Topic, 0);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task An_acknowledged_record_survives_on_a_broker_that_takes_minutes_to_start(bool responds)
    {
        await using var cluster = TestCluster.Start();
        var peer = new StartingBroker(TimeSpan.FromMinutes(1), responds);
        await AssertRecordSurvivesAsync(cluster, peer);
    }

    [Fact]
    public async Task An_acknowledged_record_survives_on_a_broker_that_is_unfenced_while_its_backlog_is_full()
    {
        await using var cluster = TestCluster.Start();
        var peer = new StartingBroker(TimeSpan.FromMinutes(1), responds: false)
        {
            Failure = () =>
            {
                cluster.Controller.Unfence(2);
                return new IOException("The connection timed out.");
            },
        };
        await AssertRecordSurvivesAsync(cluster, peer);
    }

    [Fact]
    public async Task An_acknowledged_record_survives_on_a_broker_whose_backlog_is_full_while_it_loads_its_logs()
    {
        await using var cluster = TestCluster.Start();
        cluster.Network.SendsHeartbeats = node => node == 2;
        var peer = new StartingBroker(TimeSpan.FromMinutes(1), responds: false)
        {
            Failure = () => new IOException("The connection timed out."),
        };
        await AssertRecordSurvivesAsync(cluster, peer);
    }

    /// <remarks>With eligible leaders, broker 1 is elected only when broker 2 has registered.</remarks>
    [Fact]
    public async Task An_acknowledged_record_survives_on_brokers_that_were_absent_just_before_the_election()
    {
        await using var cluster = TestCluster.Start(keepsEligibleLeaders: true);
        await LoseRecordOnFirstBrokerAsync(cluster);
        // The clock stands still, so that no cached failure expires.
        cluster.Clocks[1] = new FakeTimeProvider();
        var first = cluster.StartNode(1);
        await cluster.WhenAsync("broker 1 has its replica", () => first.Find(Orders) is not null);
        foreach (var peer in (int[])[2, 3])
        {
            // Caches a failure, as the repair of another partition would.
            Assert.True((await ReadPeerAsync(first, peer)).IsAbsent);
        }

        Assert.Equal(PartitionRegistration.NoLeader, cluster.Controller.Find(Orders).Leader);
        cluster.Controller.Hold(1, isHeld: true);
        cluster.StartNode(2);
        cluster.StartNode(3);
        cluster.Controller.Hold(1, isHeld: false);
        await cluster.WhenAsync("broker 1 leads", () => IsFirstBrokerLeader(cluster));
        Assert.Equal(1, first.Find(Orders)!.Log.LogEndOffset);
    }

    [Fact]
    public async Task An_acknowledged_record_survives_on_a_broker_that_returns_while_another_is_slow_to_respond()
    {
        await using var cluster = TestCluster.Start();
        var mayFail = new TaskCompletionSource();
        var slow = new StartingBroker(TimeSpan.FromMinutes(1), responds: false)
        {
            MayRespond = mayFail.Task,
            Failure = () => new IOException("The connection timed out."),
        };
        var absent = new StartingBroker(TimeSpan.Zero, responds: false) { Failure = slow.Failure };
        await LoseRecordOnFirstBrokerAsync(cluster);
        cluster.Network.Join(2, slow);
        cluster.Network.Join(3, absent);
        cluster.Clocks[1] = slow;
        var first = cluster.StartNode(1);
        await Task.WhenAll(slow.Asked, absent.Asked).InTime();
        // Requests to one broker take turns, so the takeover's request has failed when this one has.
        Assert.True((await ReadPeerAsync(first, 3)).IsAbsent);
        var loading = new StartingBroker(TimeSpan.Zero, responds: true);
        cluster.Network.Join(3, loading);
        cluster.Controller.Unfence(3);
        mayFail.SetResult();
        await cluster.WhenAsync(
            "broker 1 waits for broker 3, or leads", () => loading.Requests >= 2 || IsFirstBrokerLeader(cluster));
        cluster.StartNode(3);
        await cluster.WhenAsync("broker 1 leads", () => IsFirstBrokerLeader(cluster));
        Assert.Equal(1, first.Find(Orders)!.Log.LogEndOffset);
    }

    [Fact]
    public async Task A_takeover_waits_for_a_starting_broker_after_a_slow_repair_has_delayed_it()
    {
        await using var cluster = TestCluster.Start(keepsEligibleLeaders: true);
        await cluster.AppendAsync(Orders, Batches.Plain(1));
        await LoseRecordOnFirstBrokerAsync(cluster);
        var mayFail = new TaskCompletionSource();
        var peer = new StartingBroker(TimeSpan.FromMinutes(1), responds: false) { MayRespond = mayFail.Task };
        cluster.Network.Join(2, peer);
        cluster.Clocks[1] = peer;
        var first = cluster.StartNode(1);
        await cluster.WhenAsync("broker 1 has its replica", () => first.Find(Orders) is not null);
        var replica = first.Find(Orders)!;
        var segment = LogFiles.Path(replica.Log.Folder, 0, LogFiles.LogSuffix);
        cluster.DiskOf(1).CorruptByte(segment, Batches.Plain(1).Length - 2);
        // The read detects the damage, and the repair asks broker 2.
        TestCluster.ReadLogBytes(replica);
        await peer.Asked.InTime();
        cluster.Controller.Elect(Orders, 1, unclean: true);
        await cluster.WhenAsync(
            "broker 1 knows of its election", () => replica.Leadership.Epoch == first.LastElected(Orders));
        mayFail.SetResult();
        await AssertRecordsReachAllBrokersAsync(cluster, peer, records: 2);
    }

    [Fact]
    public async Task An_acknowledged_record_survives_on_a_broker_that_reports_it_and_is_then_slow_to_send_it()
    {
        await using var cluster = TestCluster.Start();
        var peer = new StartingBroker(TimeSpan.FromMinutes(1), responds: false) { ReportedEndOffset = 1 };
        await AssertRecordSurvivesAsync(cluster, peer);
    }

    /// <param name="isCopyDelayed">Whether a starting broker 3 ends the first attempt before the copy begins.</param>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task An_acknowledged_record_survives_on_a_broker_that_reports_it_and_then_stops(bool isCopyDelayed)
    {
        await using var cluster = TestCluster.Start();
        var peer = CreateBrokerThatStopsAfterItsReport();
        await LoseRecordOnFirstBrokerAsync(cluster);
        if (isCopyDelayed)
        {
            var starting = new StartingBroker(TimeSpan.Zero, responds: false)
            {
                FirstError = ErrorCode.NotLeaderOrFollower,
                Failure = peer.Failure,
            };
            cluster.Network.Join(3, starting);
        }

        cluster.Network.Join(2, peer);
        cluster.Clocks[1] = peer;
        cluster.StartNode(1);
        await AssertRecordsReachAllBrokersAsync(cluster, peer, records: 1);
    }

    [Fact]
    public async Task A_takeover_reports_the_records_of_a_stopped_broker_and_expects_them_after_a_crash()
    {
        await using var cluster = TestCluster.Start();
        var peer = CreateBrokerThatStopsAfterItsReport();
        await ElectAfterLossAsync(cluster, peer);
        await cluster.WhenAsync(
            "broker 1 reports the missing record, or leads",
            () => cluster.Nodes[1].Host.Repairs.Damage.Any() || IsFirstBrokerLeader(cluster));
        var damage = Assert.Single(cluster.Nodes[1].Host.Repairs.Damage);
        Assert.Equal((0, 1, false), (damage.Range.From, damage.Range.To, damage.IsLost));

        await cluster.CrashAsync(1, losesPower: true);
        var restarted = cluster.StartNode(1);
        await cluster.WhenAsync("broker 1 has its replica", () => restarted.Find(Orders) is not null);
        Assert.Equal(1, restarted.Find(Orders)!.Log.Completeness.ExpectedEndOffset);
    }

    [Fact]
    public async Task A_takeover_that_waits_for_reported_records_ends_without_the_third_broker()
    {
        await using var cluster = TestCluster.Start();
        await ElectAfterLossAsync(cluster, CreateBrokerThatStopsAfterItsReport());
        var first = cluster.Nodes[1];
        await cluster.WhenAsync("broker 1 reports the missing record", () => first.Host.Repairs.Damage.Any());
        cluster.StartNode(2);
        await cluster.WhenAsync("broker 1 leads", () => IsFirstBrokerLeader(cluster));
        Assert.Equal(1, first.Find(Orders)!.Log.LogEndOffset);
        Assert.Empty(first.Host.Repairs.Damage);
    }

    [Fact]
    public async Task A_takeover_that_waits_for_reported_records_ends_although_the_third_broker_is_frozen()
    {
        await using var cluster = TestCluster.Start();
        await LoseRecordOnFirstBrokerAsync(cluster);
        var frozen = new StartingBroker(TimeSpan.FromMinutes(4), responds: false);
        cluster.Network.Join(2, CreateBrokerThatStopsAfterItsReport());
        cluster.Network.Join(3, frozen);
        cluster.Clocks[1] = frozen;
        var first = cluster.StartNode(1);
        await cluster.WhenAsync("broker 1 reports the missing record", () => first.Host.Repairs.Damage.Any());
        cluster.StartNode(2);
        await cluster.WhenAsync("broker 1 leads", () => IsFirstBrokerLeader(cluster));
        Assert.Equal(1, first.Find(Orders)!.Log.LogEndOffset);
    }

    [Fact]
    public async Task A_takeover_skips_no_offsets_for_a_reported_tail_that_a_later_epoch_has_replaced()
    {
        await using var cluster = TestCluster.Start();
        await cluster.WaitUntilInSyncAsync(Orders);
        cluster.Controller.Elect(Orders, 1);
        await cluster.WaitUntilInSyncAsync(Orders);
        // Broker 2 reports five records of epoch 0, but broker 3 has one of epoch 1.
        await ElectAfterLossAsync(cluster, CreateBrokerThatStopsAfterItsReport(endOffset: 5));
        var first = cluster.Nodes[1];
        await cluster.WhenAsync("broker 1 reports the missing records", () => first.Host.Repairs.Damage.Any());
        cluster.StartNode(3);
        await cluster.WhenAsync("broker 1 leads", () => IsFirstBrokerLeader(cluster));
        Assert.Equal(1, first.Find(Orders)!.Log.LogEndOffset);
        Assert.Empty(first.Host.Repairs.Damage);
    }

    [Fact]
    public async Task A_takeover_that_waits_for_reported_records_does_not_give_up_a_failed_copy()
    {
        await using var cluster = TestCluster.Start();
        await ElectAfterLossAsync(cluster, CreateBrokerThatStopsAfterItsReport());
        await cluster.WhenAsync(
            "broker 1 reports the missing record", () => cluster.Nodes[1].Host.Repairs.Damage.Any());
        var damaged = new StartingBroker(TimeSpan.Zero, responds: true)
        {
            ReportedEndOffset = 1,
            Error = ErrorCode.CorruptMessage,
        };
        cluster.Network.Join(2, damaged);
        await cluster.WhenAsync(
            "three copies have failed, or broker 1 leads",
            () => damaged.Requests >= 3 || IsFirstBrokerLeader(cluster));
        cluster.StartNode(3);
        await cluster.WhenAsync("broker 1 leads", () => IsFirstBrokerLeader(cluster));
        Assert.NotEmpty(TestCluster.ReadLogBytes(cluster.Nodes[1].Find(Orders)!));
        Assert.Empty(cluster.Nodes[1].Host.Repairs.Damage);
    }

    /// <remarks>Broker 2 has purged tombstones that broker 1 never saw, so broker 1 must copy the whole log.</remarks>
    /// <param name="hasStoppedBefore">Whether broker 2 stops once between its first report and the copy.</param>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_takeover_that_has_emptied_its_log_does_not_lead_with_a_partial_copy(bool hasStoppedBefore)
    {
        const int Records = 3;
        await using var cluster = TestCluster.Start();
        await cluster.AppendAsync(Orders, Batches.Plain(1));
        var firstBatch = TestCluster.ReadLogBytes(cluster.LeaderOf(Orders)!.Find(Orders)!);
        await cluster.AppendAsync(Orders, Batches.Plain(1));
        var damaged = new StartingBroker(TimeSpan.FromMinutes(1), responds: true)
        {
            ReportedEndOffset = Records,
            PurgedOffset = Records,
            FirstBatch = firstBatch,
            Error = ErrorCode.CorruptMessage,
        };
        await ElectAfterLossAsync(cluster, hasStoppedBefore ? CreateBrokerThatStopsAfterItsReport(Records) : damaged);
        var first = cluster.Nodes[1];
        if (hasStoppedBefore)
        {
            await cluster.WhenAsync("broker 1 reports the missing record", () => first.Host.Repairs.Damage.Any());
            cluster.Network.Join(2, damaged);
        }

        await cluster.WhenAsync(
            "four attempts have failed, or broker 1 leads", () => damaged.Reports >= 5 || IsFirstBrokerLeader(cluster));
        Assert.False(IsFirstBrokerLeader(cluster));
        Assert.Equal(1, first.Find(Orders)!.Log.LogEndOffset);

        var third = cluster.StartNode(3);
        await cluster.WhenAsync("broker 1 leads", () => IsFirstBrokerLeader(cluster));
        var copy = TestCluster.ReadLogBytes(first.Find(Orders)!);
        Assert.Equal(Records * firstBatch.Length, copy.Length);
        Assert.Equal(TestCluster.ReadLogBytes(third.Find(Orders)!), copy);
    }

    [Fact]
    public async Task An_unclean_takeover_gives_up_the_records_of_a_stopped_broker()
    {
        await using var cluster = TestCluster.Start(settings: ("unclean.leader.election.enable", "true"));
        await ElectAfterLossAsync(cluster, CreateBrokerThatStopsAfterItsReport());
        await cluster.WhenAsync("broker 1 leads", () => IsFirstBrokerLeader(cluster));
        Assert.Equal(0, cluster.Nodes[1].Find(Orders)!.Log.LogEndOffset);
    }

    [Fact]
    public async Task An_overdue_takeover_tries_a_failed_copy_once_more_before_it_gives_up()
    {
        await using var cluster = TestCluster.Start();
        var peer = new StartingBroker(TimeSpan.FromMinutes(1), responds: true)
        {
            ReportedEndOffset = 1,
            Error = ErrorCode.OffsetOutOfRange,
        };
        await ElectAfterLossAsync(cluster, peer);
        await cluster.WhenAsync("broker 1 leads", () => IsFirstBrokerLeader(cluster));
        // The first copy makes the takeover overdue.
        Assert.Equal(3, peer.Requests);
    }

    [Fact]
    public async Task A_takeover_does_not_wait_for_a_stopped_broker_whose_records_another_one_has()
    {
        await using var cluster = TestCluster.Start();
        await LoseRecordOnFirstBrokerAsync(cluster);
        var third = cluster.StartNode(3);
        await cluster.WhenAsync("broker 3 has its replica", () => third.Find(Orders) is not null);
        var peer = CreateBrokerThatStopsAfterItsReport();
        cluster.Network.Join(2, peer);
        cluster.Clocks[1] = peer;
        var first = cluster.StartNode(1);
        await cluster.WhenAsync("broker 1 leads", () => IsFirstBrokerLeader(cluster));
        Assert.Equal(1, first.Find(Orders)!.Log.LogEndOffset);
        Assert.Empty(first.Host.Repairs.Damage);
    }

    /// <remarks>With the epoch of the takeover, the batch would make broker 2's longer log look outdated.</remarks>
    /// <param name="corrupt">The broker that has only the first of two batches, with a corrupt epoch.</param>
    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public async Task An_overdue_takeover_waits_for_a_slow_broker_before_it_replaces_a_corrupt_epoch(int corrupt)
    {
        await using var cluster = TestCluster.Start();
        var batch = Batches.Plain(1);
        await cluster.AppendAsync(Orders, batch);
        await cluster.WaitUntilInSyncAsync(Orders);
        var folders = cluster.Nodes.ToDictionary(node => node.Key, node => node.Value.Find(Orders)!.Log.Folder);
        await LoseRecordOnFirstBrokerAsync(cluster);
        var disk = cluster.DiskOf(corrupt);
        var segment = LogFiles.Path(folders[corrupt], 0, LogFiles.LogSuffix);
        var content = disk.Content(segment)[..batch.Length];
        RecordBatchHeader.SetLeaderEpoch(content, 1 << 16);
        disk.SetContent(segment, content);
        disk.DeleteFile(Path.Combine(folders[corrupt], LogFiles.LeaderEpochs));
        if (corrupt != 1)
        {
            cluster.DiskOf(1).DeleteFolder(folders[1]);
            var follower = cluster.StartNode(corrupt);
            await cluster.WhenAsync("the follower has its replica", () => follower.Find(Orders) is not null);
        }

        var peer = new StartingBroker(TimeSpan.FromMinutes(1), responds: false)
        {
            ReportedEndOffset = 2,
            // Not the error of a starting broker, so the next attempt is overdue.
            FirstError = ErrorCode.UnknownServerError,
        };
        cluster.Network.Join(2, peer);
        cluster.Clocks[1] = peer;
        cluster.StartNode(1);
        await AssertRecordsReachAllBrokersAsync(cluster, peer, records: 2);
    }

    [Fact]
    public async Task A_takeover_does_not_wait_for_an_unreachable_broker()
    {
        await using var cluster = TestCluster.Start();
        var peer = new StartingBroker(TimeSpan.FromSeconds(1), responds: false)
        {
            Failure = () => new IOException("The connection timed out."),
        };
        await ElectAfterLossAsync(cluster, peer);
        await cluster.WhenAsync("broker 1 leads", () => IsFirstBrokerLeader(cluster));
        Assert.Equal(1, peer.Requests);
    }

    /// <remarks>The attempts fill a short backlog, after which the port behaves like an unreachable host.</remarks>
    [Theory]
    [InlineData(1000, typeof(TimeoutException))]
    [InlineData(1, typeof(IOException))]
    public async Task Only_an_established_connection_times_out(int backlog, Type expected)
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start(backlog);
        var endPoint = new BrokerEndPoint("PLAINTEXT", "127.0.0.1", ((IPEndPoint)listener.LocalEndpoint).Port, 0);
        Task ConnectAsync() =>
            new TcpLeaderConnector(1).ConnectAsync(2, endPoint, TimeSpan.FromMilliseconds(100), default);
        await Wait.UntilAsync(async () => expected.IsInstanceOfType(await Record.ExceptionAsync(ConnectAsync)));
    }

    [Fact]
    public async Task A_takeover_stops_waiting_for_a_broker_that_never_finishes_starting()
    {
        await using var cluster = TestCluster.Start();
        var peer = new StartingBroker(TimeSpan.FromMinutes(4), responds: true);
        await ElectAfterLossAsync(cluster, peer);
        await cluster.WhenAsync("broker 1 leads", () => IsFirstBrokerLeader(cluster));
        Assert.InRange(peer.Requests, 3, 4);
    }

    private static StartingBroker CreateBrokerThatStopsAfterItsReport(long endOffset = 1) =>
        new(TimeSpan.FromMinutes(1), responds: false)
        {
            ReportedEndOffset = endOffset,
            MaxReports = 1,
            Failure = () => new IOException("The connection was refused."),
        };

    private static async Task AssertRecordSurvivesAsync(TestCluster cluster, StartingBroker peer)
    {
        await ElectAfterLossAsync(cluster, peer);
        await AssertRecordsReachAllBrokersAsync(cluster, peer, records: 1);
    }

    private static async Task AssertRecordsReachAllBrokersAsync(TestCluster cluster, StartingBroker peer, int records)
    {
        await cluster.WhenAsync(
            "broker 1 has waited for minutes, or leads", () => peer.Requests >= 3 || IsFirstBrokerLeader(cluster));
        foreach (var id in TestCluster.Ids.Except(cluster.Nodes.Keys).ToList())
        {
            cluster.StartNode(id);
        }

        await cluster.WaitUntilInSyncAsync(Orders);
        Assert.All(cluster.Nodes.Values, node => Assert.Equal(records, node.Find(Orders)!.Log.LogEndOffset));
    }

    private static Task<PeerResponse> ReadPeerAsync(TestNode node, int peer) =>
        node.Host.Repairs.Peers.ReadAsync(
            peer, node.Find(Orders)!.Id, leaderEpoch: -1, offset: -1, node.Host.Repairs.Stopping);

    private static bool IsFirstBrokerLeader(TestCluster cluster) =>
        cluster.Nodes[1].Find(Orders) is { Leadership.IsLeader: true };

    private static async Task ElectAfterLossAsync(TestCluster cluster, StartingBroker peer)
    {
        await LoseRecordOnFirstBrokerAsync(cluster);
        cluster.Network.Join(2, peer);
        cluster.Clocks[1] = peer;
        cluster.StartNode(1);
    }

    /// <summary>
    /// Appends a record and stops all brokers, broker 1 last. Its files keep no trace of that acknowledged record.
    /// </summary>
    private static async Task LoseRecordOnFirstBrokerAsync(TestCluster cluster)
    {
        var batch = Batches.Plain(1);
        await cluster.AppendAsync(Orders, batch);
        await cluster.WaitUntilInSyncAsync(Orders);
        var folder = cluster.Nodes[1].Find(Orders)!.Log.Folder;
        foreach (var id in TestCluster.Ids)
        {
            await cluster.CrashAsync(id, losesPower: false);
        }

        foreach (var id in TestCluster.Ids.OrderDescending())
        {
            cluster.Controller.Fence(id);
        }

        var disk = cluster.DiskOf(1);
        disk.DeleteFile(Path.Combine(Path.GetDirectoryName(folder)!, "journal.0"));
        var segment = LogFiles.Path(folder, 0, LogFiles.LogSuffix);
        var earlierBatches = disk.Content(segment)[..^batch.Length];
        if (earlierBatches.Length > 0)
        {
            disk.SetContent(segment, earlierBatches);
        }
        else
        {
            disk.DeleteFolder(folder);
        }

        disk.DeleteFile(Path.Combine(TestNode.PathOf(1), OffsetCheckpoint.HighWatermarks));
        disk.DeleteFile(Path.Combine(TestNode.PathOf(1), OffsetCheckpoint.RecoveryPoints));
    }

    /// <summary>A fake peer that is also the caller's clock. The first three requests advance it by one step.</summary>
    private sealed class StartingBroker(TimeSpan step, bool responds) : TimeProvider, IRequestDispatcher
    {
        private readonly TaskCompletionSource _asked = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private long _skipped;
        private int _requests;
        private int _reports;

        public Func<Exception> Failure { get; init; } = () => new TimeoutException();

        public Task MayRespond { get; init; } = Task.CompletedTask;

        /// <summary>If set, requests for no records succeed at once with this log end, and are not counted.</summary>
        public long? ReportedEndOffset { get; init; }

        /// <summary>How many requests get <see cref="ReportedEndOffset"/>.</summary>
        public int MaxReports { get; init; } = int.MaxValue;

        public long PurgedOffset { get; init; }

        /// <summary>If set, the records for the first request that is counted.</summary>
        public byte[]? FirstBatch { get; init; }

        /// <summary>If set, the response to the first request that is counted.</summary>
        public ErrorCode? FirstError { get; init; }

        /// <summary>The response to the other requests that are counted.</summary>
        public ErrorCode Error { get; init; } = ErrorCode.NotLeaderOrFollower;

        public Task Asked => _asked.Task;

        public int Requests => Volatile.Read(ref _requests);

        /// <summary>How often it was asked for <see cref="ReportedEndOffset"/>: once in each attempt.</summary>
        public int Reports => Volatile.Read(ref _reports);

        public override long GetTimestamp() => base.GetTimestamp() + Interlocked.Read(ref _skipped);

        public bool Serves(short apiKey, short apiVersion) => true;

        public bool MayOverlap(short earlierApiKey, short laterApiKey) => false;

        public IResponseMessage UnsupportedApiVersions() =>
            new ApiVersionsResponse { ErrorCode = ErrorCode.UnsupportedVersion };

        public async ValueTask<IResponseMessage?> DispatchAsync(RequestContext context, IRequestMessage request)
        {
            if (ReportedEndOffset is not null
                && request is ReadReplicaRequest { Offset: < 0 }
                && Interlocked.Increment(ref _reports) <= MaxReports)
            {
                return DescribeLog(batches: []);
            }

            _asked.TrySetResult();
            await MayRespond;
            var requests = Interlocked.Increment(ref _requests);
            // The cap keeps a stalled test within the time for which a takeover waits.
            if (requests <= 3)
            {
                Interlocked.Add(ref _skipped, (long)step.TotalSeconds * TimestampFrequency);
            }

            if (requests == 1 && FirstError is { } error)
            {
                return new ReadReplicaResponse { ErrorCode = error };
            }

            if (requests == 1 && FirstBatch is { } batch)
            {
                return DescribeLog(batch);
            }

            if (!responds)
            {
                throw Failure();
            }

            return new ReadReplicaResponse { ErrorCode = Error };
        }

        private ReadReplicaResponse DescribeLog(byte[] batches) => new()
        {
            LogEndOffset = ReportedEndOffset.GetValueOrDefault(),
            PurgedOffset = PurgedOffset,
            Epochs = [new() { Epoch = 0 }],
            Batches = batches,
        };
    }
}
