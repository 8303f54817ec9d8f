using Milena.Metadata.Quorum;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Broker.Tests.Quorum;

/// <summary>Runs one <see cref="QuorumMachine"/> as replica 1. The test simulates its disk and its peers.</summary>
internal sealed class MachineFixture
{
    public const string ClusterId = "cluster";

    private long _requests;
    private ElectionState _lastWritten = ElectionState.Initial;
    private long _lastVersion;

    /// <param name="voters">The number of voters, with ids from 1. With 0, replica 1 is an observer.</param>
    public MachineFixture(
        int voters = 3, ElectionState? stored = null, QuorumSettings? settings = null, params byte[][] log)
    {
        var outline = new LogOutline(VoterSet.Of(Enumerable.Range(1, voters).Select(VoterOf)));
        foreach (var batch in log)
        {
            outline.Appended(batch);
        }

        outline.Flushed(0, outline.EndOffset);
        Settings = settings ?? new QuorumSettings();
        var self = new QuorumIdentity(ClusterId, KeyOf(1), VoterOf(1).Endpoints);
        Machine = new QuorumMachine(
            self, Settings, outline, stored ?? ElectionState.Initial, [VoterOf(2).Peer], new Random(1), NowMs);
    }

    public QuorumMachine Machine { get; }

    public QuorumSettings Settings { get; }

    public long NowMs { get; private set; } = 1_000_000;

    public bool HasLeaderContact => Machine.HasLeaderContactAt(NowMs);

    public List<QuorumOutput> Outputs { get; } = [];

    public static ReplicaKey KeyOf(int id) => new(id, new Guid(id, 0, 0, 0, 0, 0, 0, 0, 0, 0, 7));

    public static Voter VoterOf(int id) =>
        new(KeyOf(id), [new QuorumEndpoint("QUORUM", "127.0.0.1", (ushort)(9000 + id))]);

    public static byte[] Batch(long baseOffset = 0, int epoch = 0, int records = 1)
    {
        using var builder = new RecordBatchBuilder { BaseOffset = baseOffset, LeaderEpoch = epoch };
        for (var i = 0; i < records; i++)
        {
            builder.Add(1, null, [1, 2, 3]);
        }

        return builder.Build();
    }

    /// <summary>Applies an input to the machine, and collects the results in <see cref="Outputs"/>.</summary>
    public void ApplyInput(Action<QuorumMachine> input)
    {
        input(Machine);
        foreach (var output in Machine.Drain())
        {
            if (output is QuorumOutput.WriteElectionState write)
            {
                _lastVersion = write.Version;
                _lastWritten = write.State;
            }

            Outputs.Add(output);
        }
    }

    public void AdvanceMs(long ms)
    {
        NowMs += ms;
        ApplyInput(machine => machine.Tick(NowMs));
    }

    /// <summary>Advances the time while the process stands still, and so misses its deadline.</summary>
    public void StallMs(long ms)
    {
        var deadlineMs = Machine.NextDeadlineMs;
        NowMs += ms;
        Machine.RecordLateness(NowMs - deadlineMs, NowMs);
        AdvanceMs(0);
    }

    /// <summary>Tells the machine that its latest election state has been persisted, and returns that state.</summary>
    public ElectionState SyncElection()
    {
        ApplyInput(machine => machine.ElectionStateWritten(_lastVersion, NowMs));
        return _lastWritten;
    }

    public void SyncLog() =>
        ApplyInput(machine => machine.Flushed(machine.Log.Generation, machine.Log.EndOffset, NowMs));

    /// <summary>Delivers a request to the machine. Returns the response, or null if it is still pending.</summary>
    public T? Ask<T>(IRequestMessage request) where T : class, IResponseMessage
    {
        var id = ++_requests;
        ApplyInput(machine => machine.Receive(id, request, NowMs));
        return ResponseTo<T>(id);
    }

    public T? ResponseTo<T>(long requestId) where T : class, IResponseMessage => Outputs.Select(output => output switch
    {
        QuorumOutput.Respond response when response.RequestId == requestId => response.Response,
        QuorumOutput.RespondWithRecords response when response.RequestId == requestId => response.Response,
        _ => null,
    }).OfType<T>().SingleOrDefault();

    public long LastRequestId => _requests;

    /// <summary>Removes and returns the machine's outgoing requests of the given type.</summary>
    public List<QuorumOutput.Send> TakeSends<T>() where T : IRequestMessage
    {
        var sends = Outputs.OfType<QuorumOutput.Send>().Where(send => send.Request is T).ToList();
        Outputs.RemoveAll(sends.Contains);
        return sends;
    }

    public void Respond(QuorumOutput.Send send, IResponseMessage? response) =>
        ApplyInput(machine => machine.OnResponse(send, response, NowMs));

    public static VoteRequest Vote(
        int candidate, int epoch, long lastOffset = 0, int lastEpoch = 0, bool preVote = false) => new()
        {
            ClusterId = ClusterId,
            VoterId = 1,
            Topics = [new()
        {
            TopicName = TopicNames.ClusterMetadata,
            Partitions = [new()
            {
                ReplicaEpoch = epoch,
                ReplicaId = candidate,
                ReplicaDirectoryId = KeyOf(candidate).DirectoryId,
                VoterDirectoryId = KeyOf(1).DirectoryId,
                LastOffset = lastOffset,
                LastOffsetEpoch = lastEpoch,
                PreVote = preVote,
            }],
        }],
        };

    public static VoteResponse CreateVoteResponse(int epoch, bool granted, int leader = -1) => new()
    {
        Topics =
        [
            new()
            {
                TopicName = TopicNames.ClusterMetadata,
                Partitions = [new() { LeaderEpoch = epoch, LeaderId = leader, VoteGranted = granted }],
            }
        ],
    };

    public static BeginQuorumEpochRequest CreateBeginEpochRequest(int leader, int epoch) => new()
    {
        ClusterId = ClusterId,
        Topics =
        [
            new()
            {
                TopicName = TopicNames.ClusterMetadata,
                Partitions = [new() { LeaderId = leader, LeaderEpoch = epoch }],
            },
        ],
        LeaderEndpoints = [new() { Name = "QUORUM", Host = "127.0.0.1", Port = (ushort)(9000 + leader) }],
    };

    public static FetchRequest Fetch(
        int replica, int epoch, long offset, int lastEpoch, long highWatermark = 0, int maxWaitMs = 200) => new()
        {
            ClusterId = ClusterId,
            ReplicaState = new() { ReplicaId = replica },
            MaxWaitMs = maxWaitMs,
            Topics = [new()
        {
            TopicId = new Guid(0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1),
            Partitions = [new()
            {
                CurrentLeaderEpoch = epoch,
                FetchOffset = offset,
                LastFetchedEpoch = lastEpoch,
                HighWatermark = highWatermark,
                ReplicaDirectoryId = KeyOf(replica).DirectoryId,
            }],
        }],
        };

    public static FetchResponse CreateFetchResponse(
        int leader,
        int epoch,
        long highWatermark,
        byte[]? records = null,
        (int Epoch, long EndOffset)? diverging = null) => new()
        {
            Responses = [new()
        {
            Partitions = [new()
            {
                HighWatermark = highWatermark,
                CurrentLeader = new() { LeaderId = leader, LeaderEpoch = epoch },
                DivergingEpoch = diverging is { } at ? new() { Epoch = at.Epoch, EndOffset = at.EndOffset } : new(),
                Records = new Records(records ?? []),
            }],
        }],
        };

    /// <summary>Replica 1 wins an election among three and appends its first batch, which is not flushed yet.</summary>
    public MachineFixture Lead()
    {
        AdvanceMs(2 * Settings.ElectionTimeoutMs);
        GrantMajority();
        SyncElection();
        GrantMajority();
        Assert.Equal(QuorumRole.Leader, Machine.Role);
        return this;

        void GrantMajority()
        {
            foreach (var request in TakeSends<VoteRequest>().Take(Machine.Log.Voters.Majority - 1))
            {
                Respond(request, CreateVoteResponse(Machine.Epoch, granted: true));
            }
        }
    }

    /// <summary>Calls <see cref="Lead"/>, then commits the first batch through a fetch from replica 2.</summary>
    public MachineFixture LeadAndCommit()
    {
        Lead().SyncLog();
        Ask<FetchResponse>(Fetch(2, Machine.Epoch, Machine.Log.EndOffset, Machine.Epoch));
        Assert.Equal(Machine.Log.EndOffset, Machine.HighWatermark);
        return this;
    }

    public MachineFixture Follow(int leader = 2, int epoch = 1)
    {
        Ask<BeginQuorumEpochResponse>(CreateBeginEpochRequest(leader, epoch));
        SyncElection();
        Assert.Equal(QuorumRole.Follower, Machine.Role);
        return this;
    }
}
