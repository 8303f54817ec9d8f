using Milena.Metadata.Quorum;
using Milena.Model;
using Milena.Platform;
using Milena.Protocol;

namespace Milena.Broker.Tests.Simulation;

/// <summary>
/// A deterministic quorum simulation with a clock, a network, disks, an appending client and invariant checks.
/// </summary>
internal sealed class SimulatedCluster
{
    private const long AdminRequestIdBase = 1L << 40;
    private const int ClientEveryMs = 40;

    private readonly AtMostOneVotePerEpoch _votes = new();
    private readonly List<Invariant> _invariants;
    private readonly Dictionary<long, (SimulatedNode From, int Incarnation, QuorumOutput.Send Sent, int At)> _requests =
        [];
    private readonly HashSet<(int Node, int Incarnation, long Token)> _pending = [];
    private readonly List<(SimulatedNode Node, int Incarnation, int Epoch, Batch Batch)> _appended = [];
    private readonly List<string>? _trace;
    private long _requestsMade;
    private long _administratorRequests = AdminRequestIdBase;
    private int _clientSequence;

    public SimulatedCluster(int seed, int voters, int observers, List<string>? trace = null)
    {
        _trace = trace;
        Random = new Random(seed);
        Network = new SimulatedNetwork(Clock, Random);
        _invariants =
        [
            new OneLeaderPerEpoch(),
            _votes,
            new MonotonicHighWatermark(),
            new CommittedDataSurvives(),
            new CommittedIsDurableOnAMajority(),
            new OnlyDamagedNodesLoseRecords(),
            new LogsMatchBelowHighWatermark(),
            new AcknowledgedAppendsSurvive(),
            new SnapshotsHoldWhatWasDecided(),
            new ImagesHoldWhatWasDecided(),
        ];
        var first = VoterSet.Of(Enumerable.Range(1, voters).Select(VoterOf));
        Bootstrap = [.. first.All.Select(voter => voter.Peer)];
        Nodes =
        [
            .. Enumerable.Range(1, voters + observers)
                .Select(id => new SimulatedNode(this, id, id <= voters ? first : VoterSet.Empty)),
        ];
        foreach (var node in Nodes)
        {
            Clock.After(Random.Next(200), node.Start);
        }

        Clock.After(ClientEveryMs, AppendAsClient);
    }

    public SimulatedClock Clock { get; } = new();

    public Random Random { get; }

    public SimulatedNetwork Network { get; }

    public QuorumSettings Settings { get; } = new() { FetchMaxBytes = 2000 };

    public List<SimulatedNode> Nodes { get; }

    public IReadOnlyList<QuorumPeer> Bootstrap { get; }

    /// <summary>All batches that any replica has reported as committed, in order.</summary>
    public List<Batch> CommittedBatches { get; } = [];

    /// <summary>The epoch in which <see cref="CommittedBy"/> reported the last committed batch.</summary>
    public int CommittedInEpoch { get; private set; }

    public SimulatedNode? CommittedBy { get; private set; }

    public List<Batch> Acknowledged { get; } = [];

    public long CommittedOffset => CommittedBatches is [.., var last] ? last.EndOffset : 0;

    public int Steps { get; private set; }

    public static Voter VoterOf(int id) =>
        new(SimulatedNode.IdentityOf(id).Key, SimulatedNode.IdentityOf(id).Endpoints);

    /// <summary>
    /// Runs until <paramref name="endMs"/>, or until <paramref name="done"/>, checking the invariants after every step.
    /// </summary>
    public bool Run(long endMs, Func<bool>? done = null)
    {
        while (Clock.Step(endMs))
        {
            Steps++;
            foreach (var invariant in _invariants)
            {
                invariant.Check(this);
            }

            if (done?.Invoke() == true)
            {
                return true;
            }
        }

        return false;
    }

    public void Trace(string what) => _trace?.Add($"{Clock.NowMs,6} ms  {what}");

    /// <summary>Records a candidate's vote for itself when it sends a vote request.</summary>
    public void Observe(SimulatedNode node, QuorumOutput.Send send)
    {
        if (send.Request is VoteRequest { Topics: [{ Partitions: [{ PreVote: false } asked] }] })
        {
            _votes.RecordVote(node.Identity.Key, asked);
        }
    }

    public void Request(SimulatedNode from, QuorumOutput.Send send)
    {
        var incarnation = from.Incarnation;
        _pending.Add((from.Id, incarnation, send.Token));
        Clock.After(from.Machine!.GetTimeoutMs(send), () => CompleteRequest(from, incarnation, send, null));
        var to = Nodes[send.To.Port - 1];
        Network.Send(from.Id, to.Id, () =>
        {
            if (to.Machine is not null)
            {
                var id = ++_requestsMade;
                _requests.Add(id, (from, incarnation, send, to.Id));
                to.Apply(machine => machine.Receive(id, send.Request, Clock.NowMs));
            }
            else
            {
                Network.Send(to.Id, from.Id, () => ReportPeerDown(from, incarnation, send.To));
            }
        });
    }

    public void Respond(SimulatedNode by, long requestId, IResponseMessage response)
    {
        if (requestId > AdminRequestIdBase)
        {
            Trace(
                $"{by} answers the administrator: {(response as AddRaftVoterResponse)?.ErrorCode ?? (response as RemoveRaftVoterResponse)?.ErrorCode}");
            return;
        }

        if (_requests.Remove(requestId, out var request))
        {
            if (response is VoteResponse { Topics: [{ Partitions: [{ VoteGranted: true }] }] }
                && request.Sent.Request is VoteRequest { Topics: [{ Partitions: [{ PreVote: false } vote] }] })
            {
                _votes.RecordVote(by.Identity.Key, vote);
            }

            Network.Send(
                by.Id,
                request.From.Id,
                () => CompleteRequest(request.From, request.Incarnation, request.Sent, response));
        }
    }

    /// <summary>Records the newly committed batches, and acknowledges the client's appends among them.</summary>
    public void OnHighWatermarkMoved(SimulatedNode node)
    {
        var machine = node.Machine!;
        for (var i = CommittedBatches.Count; i < node.Disk.Log.Count
            && node.Disk.Log[i].EndOffset <= machine.HighWatermark; i++)
        {
            CommittedBatches.Add(node.Disk.Log[i]);
            CommittedInEpoch = machine.Epoch;
            CommittedBy = node;
        }

        var completedAppends = _appended
            .Where(entry => entry.Node == node && entry.Incarnation == node.Incarnation)
            .Where(entry => entry.Batch.EndOffset <= machine.HighWatermark)
            .ToList();
        foreach (var append in completedAppends)
        {
            _appended.Remove(append);
            if (node.IsLeader && machine.Epoch == append.Epoch)
            {
                Acknowledged.Add(append.Batch);
            }
        }
    }

    public void AddVoter(int id, SimulatedNode at) => SendAdminRequest(at, new AddRaftVoterRequest
    {
        ClusterId = "simulated",
        TimeoutMs = 2000,
        VoterId = id,
        VoterDirectoryId = SimulatedNode.IdentityOf(id).Key.DirectoryId,
        Listeners = [new() { Name = "QUORUM", Host = $"node-{id}", Port = (ushort)id }],
    });

    public void RemoveVoter(int id, SimulatedNode at) => SendAdminRequest(at, new RemoveRaftVoterRequest
    {
        ClusterId = "simulated",
        VoterId = id,
        VoterDirectoryId = SimulatedNode.IdentityOf(id).Key.DirectoryId,
    });

    private void SendAdminRequest(SimulatedNode at, IRequestMessage request)
    {
        Trace(
            $"{at} is asked: {request.GetType().Name} {(request as AddRaftVoterRequest)?.VoterId ?? (request as RemoveRaftVoterRequest)?.VoterId}");
        at.Apply(machine => machine.Receive(++_administratorRequests, request, Clock.NowMs));
    }

    /// <summary>Reports a refused connection. The report may reach the sender after the peer has restarted.</summary>
    private void ReportPeerDown(SimulatedNode from, int incarnation, QuorumPeer peer)
    {
        if (from.Incarnation == incarnation && from.Machine is not null)
        {
            from.Apply(machine => machine.OnPeerDown(peer, Clock.NowMs));
        }
    }

    private void CompleteRequest(
        SimulatedNode from, int incarnation, QuorumOutput.Send send, IResponseMessage? response)
    {
        // A request completes only once, with its first response or its timeout.
        if (_pending.Remove((from.Id, incarnation, send.Token))
            && from.Incarnation == incarnation
            && from.Machine is not null)
        {
            from.Apply(machine => machine.OnResponse(send, response, Clock.NowMs));
        }
    }

    private void AppendAsClient()
    {
        Clock.After(1 + Random.Next(2 * ClientEveryMs), AppendAsClient);
        var leaders = Nodes.Where(node => node.IsLeader).ToList();
        if (leaders.Count == 0)
        {
            return;
        }

        var leader = leaders[Random.Next(leaders.Count)];
        using var builder = new RecordBatchBuilder();
        for (var i = Random.Next(3); i >= 0; i--)
        {
            builder.Add(Clock.NowMs, null, BitConverter.GetBytes(++_clientSequence));
        }

        var bytes = builder.Build();
        var epoch = leader.Machine!.Epoch;
        leader.Apply(machine =>
        {
            if (machine.Append(epoch, bytes, Clock.NowMs) is not null)
            {
                _appended.Add((leader, leader.Incarnation, epoch, Batch.Split(bytes).Single()));
            }
        });
    }
}
