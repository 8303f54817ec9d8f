using Milena.Coordinators.Groups;
using Milena.Coordinators.Groups.Offsets;
using Milena.Coordinators.Runtime;
using Milena.Metadata.Image;
using Milena.Protocol;

namespace Milena.Broker.Tests.Coordinators.Groups;

/// <summary>Tracks a request sent to the coordinator, and holds the response once it arrives.</summary>
internal sealed class Ticket(int number, IRequestMessage request, short apiKey, short version)
{
    public IRequestMessage Request { get; } = request;
    public int Number { get; } = number;
    public short ApiKey { get; } = apiKey;
    public short Version { get; } = version;
    public IResponseMessage? Response { get; set; }

    public bool HasResponse => Response is not null;

    public T GetResponse<T>()
        where T : class, IResponseMessage => Assert.IsType<T>(Response);
}

/// <summary>
/// Drives a coordinator in virtual time. Requests and responses pass through their codecs, a request's bytes are
/// overwritten after the call, and every record is written to a log and read from there into a second coordinator,
/// which must then agree with the first.
/// </summary>
internal sealed class GroupHarness
{
    private readonly GroupSettings _settings;
    private readonly Random _random;
    private readonly CoordinatorEffects _effects = new();
    private readonly Dictionary<TimerName, DateTimeOffset> _timers = [];
    private readonly Dictionary<string, GroupSnapshot> _recorded = [];
    private readonly RecordedLog _log = new();
    private readonly List<Ticket> _tickets = [];
    private readonly List<object> _calls = [];
    private readonly GroupCoordinator _replica;

    /// <summary>A cached snapshot of the replica's groups. Reset to null whenever it replays records.</summary>
    private IReadOnlyList<GroupSnapshot>? _replayed;

    public GroupHarness(GroupSettings? settings = null, int seed = 1)
    {
        _settings = settings ?? new GroupSettings();
        _random = new Random(seed);
        _replica = CreateCoordinator();
        Live = CreateCoordinator();
        Live.Loaded(Now, _effects);
        ApplyEffects();
    }

    /// <summary>The active coordinator, which handles the requests.</summary>
    public GroupCoordinator Live { get; private set; }

    public DateTimeOffset Now { get; private set; } = new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);

    public IReadOnlyList<(byte[] Key, byte[]? Value)> Log => _log.Records;

    public IReadOnlyList<Ticket> Tickets => _tickets;

    public IReadOnlyDictionary<TimerName, DateTimeOffset> Timers => _timers;

    /// <summary>The records of the last step.</summary>
    public List<CoordinatorRecord> LastRecords { get; } = [];

    /// <summary>How many timers were set or cancelled since the start.</summary>
    public int TimerCalls { get; private set; }

    public int Failovers { get; private set; }

    /// <summary>
    /// The existing topics. The harness resolves topic names and ids in requests from this map, as the broker does.
    /// </summary>
    public Dictionary<string, Guid> TopicIds { get; } = [];

    /// <summary>Topics and settings, as the coordinators read them.</summary>
    public MetadataImage Cluster { get; set; } = MetadataImage.Empty;

    public string ClientSoftwareName { get; init; } = "apache-kafka-java";

    public event Action<Ticket>? Responded;

    /// <param name="producer">The producer whose transaction the request belongs to, if any.</param>
    public Ticket Send(
        IRequestMessage request,
        short version,
        string clientId = "client",
        string clientHost = "/10.0.0.1",
        TransactionalProducer? producer = null)
    {
        var apiKey = (short)(ApiKey)Enum.Parse(typeof(ApiKey), request.GetType().Name[..^"Request".Length]);
        var bytes = Encode(request, version);
        Assert.True(
            ApiCatalog.TryReadRequest(apiKey, version, bytes, out var decoded),
            $"{request.GetType().Name} v{version} does not decode.");
        if (decoded is OffsetFetchRequest fetch && version < OffsetFetchForms.ManyGroupsVersion)
        {
            decoded = OffsetFetchForms.ToMany(fetch);
        }

        ResolveTopics(decoded);
        var ticket = new Ticket(_tickets.Count, request, apiKey, version);
        _tickets.Add(ticket);
        var envelope = new CoordinatorRequest(decoded, version, clientId, clientHost, ticket);
        Live.Handle(envelope with { Producer = producer, ClientSoftwareName = ClientSoftwareName }, Now, _effects);
        Array.Fill(bytes, (byte)0xEE);
        ApplyEffects();
        return ticket;
    }

    /// <summary>Lets time pass, firing the timers that fall due in their order.</summary>
    public void Advance(TimeSpan time)
    {
        var until = Now + time;
        while (_timers.Count > 0)
        {
            var (name, due) = _timers.MinBy(timer => timer.Value);
            if (due > until)
            {
                break;
            }

            Now = due > Now ? due : Now;
            _timers.Remove(name);
            Fire(name);
        }

        Now = until;
    }

    /// <summary>Advances time without firing timers, as if they were delayed.</summary>
    public void AdvanceWithoutTimers(TimeSpan time) => Now += time;

    /// <summary>Advances time from timer to timer until every ticket has a response.</summary>
    public void AdvanceUntilResponse(params Ticket[] tickets)
    {
        while (!tickets.All(ticket => ticket.HasResponse))
        {
            Assert.True(_timers.Count > 0, "Nobody will respond any more.");
            var next = _timers.Values.Min();
            Advance(next > Now ? next - Now : TimeSpan.Zero);
        }
    }

    public void Fire(TimerName timer)
    {
        Live.TimerFired(timer, Now, _effects);
        ApplyEffects();
    }

    /// <summary>Completes all pending calls to the share coordinators.</summary>
    public void FinishCalls()
    {
        foreach (var call in _calls.ToList())
        {
            _calls.Remove(call);
            Live.Returned(call, Now, _effects);
            ApplyEffects();
        }
    }

    public int DeleteTopics(params string[] topics)
    {
        var removed = Live.TopicsDeleted(topics, Now, _effects);
        ApplyEffects();
        return removed;
    }

    /// <summary>Replaces the active coordinator with a new one that loads its state only from the log.</summary>
    public void FailOver(GroupSettings? settings = null)
    {
        Failovers++;
        Live.Unload(Now, _effects);
        Assert.Empty(_effects.Records);
        DeliverResponses();
        _timers.Clear();
        _calls.Clear();
        _effects.Clear();
        Live = CreateCoordinatorFromLog(settings);
        Assert.Equal(_replica.Snapshot(), Live.Snapshot());
        _recorded.Clear();
        foreach (var group in Live.Snapshot())
        {
            _recorded[group.GroupId] = group;
        }

        Live.Loaded(Now, _effects);
        ApplyEffects();
    }

    public GroupCoordinator CreateCoordinatorFromLog(GroupSettings? settings = null)
    {
        var coordinator = CreateCoordinator(settings);
        _log.ReplayInto(coordinator);
        return coordinator;
    }

    public GroupSnapshot Group(string groupId) => Live.Snapshot().Single(group => group.GroupId == groupId);

    public static byte[] Encode(IMessage message, short version)
    {
        using var buffer = new MessageBuffer();
        var writer = new ProtocolWriter(buffer);
        message.Write(ref writer, version);
        return buffer.ToArray();
    }

    private GroupCoordinator CreateCoordinator(GroupSettings? settings = null) =>
        new(settings ?? _settings, NewGuid, () => Cluster);

    private Guid NewGuid()
    {
        var bytes = new byte[16];
        _random.NextBytes(bytes);
        return new Guid(bytes);
    }

    private void ResolveTopics(IRequestMessage request)
    {
        string NameOf(string name, Guid id) =>
            id == Guid.Empty ? name : TopicIds.Single(topic => topic.Value == id).Key;
        if (request is OffsetCommitRequest commit)
        {
            commit.Topics.ForEach(topic => topic.Name = NameOf(topic.Name, topic.TopicId));
            commit.Topics.ForEach(topic => topic.TopicId = TopicIds.GetValueOrDefault(topic.Name));
        }
        else if (request is OffsetFetchRequest fetch)
        {
            foreach (var topic in fetch.Groups.SelectMany(group => group.Topics ?? []))
            {
                topic.Name = NameOf(topic.Name, topic.TopicId);
                topic.TopicId = TopicIds.GetValueOrDefault(topic.Name);
            }
        }
    }

    private void ApplyEffects()
    {
        LastRecords.Clear();
        LastRecords.AddRange(_effects.Records);
        _calls.AddRange(_effects.Calls);
        if (_effects.Appends)
        {
            AppendAndReplayRecords();
        }

        foreach (var (timer, due) in _effects.Timers)
        {
            TimerCalls++;
            if (due is { } time)
            {
                Assert.True(time >= TimeSpan.Zero, $"{timer} is set to the past.");
                _timers[timer] = Now + time;
            }
            else
            {
                _timers.Remove(timer);
            }
        }

        DeliverResponses();
        _effects.Clear();
        AssertReplicaAgrees();
    }

    private void AppendAndReplayRecords()
    {
        _log.ReplayInto(_replica, from: _log.Append(_effects, Now));
        _replayed = null;
        Assert.Equal((0, 0), (_replica.UnknownRecords, _replica.MalformedRecords));
        var groups = LastRecords.Select(
            record => (record.Key as GroupMetadataKey)?.Group ?? (record.Key as StreamsGroupMetadataKey)?.GroupId);
        foreach (var groupId in groups.OfType<string>().Distinct())
        {
            _recorded.Remove(groupId);
            if (ReplayedGroups().FirstOrDefault(group => group.GroupId == groupId) is { } recorded)
            {
                _recorded.Add(groupId, recorded);
            }
        }
    }

    private IReadOnlyList<GroupSnapshot> ReplayedGroups() => _replayed ??= _replica.Snapshot();

    private void DeliverResponses()
    {
        foreach (var (replyTo, response) in _effects.Replies)
        {
            var ticket = Assert.IsType<Ticket>(replyTo);
            Assert.False(ticket.HasResponse, $"Request {ticket.Number} gets two responses.");
            var isSingleGroupFetch = response is OffsetFetchResponse
                && ticket.Version < OffsetFetchForms.ManyGroupsVersion;
            var bytes = Encode(
                isSingleGroupFetch ? OffsetFetchForms.ToOne(((OffsetFetchResponse)response).Groups.Single()) : response,
                ticket.Version);
            Assert.True(
                ApiCatalog.TryReadResponse(ticket.ApiKey, ticket.Version, bytes, out var decoded),
                "A response does not decode.");
            ticket.Response = decoded;
            Responded?.Invoke(ticket);
        }
    }

    /// <summary>
    /// Asserts that replaying the log reproduces the live groups. A rebalance in progress is not persisted, so the
    /// replica must hold the last recorded state of a rebalancing group.
    /// </summary>
    private void AssertReplicaAgrees()
    {
        var live = Live.Snapshot();
        var replayed = ReplayedGroups();
        Assert.Equal(live.Select(group => group.GroupId), replayed.Select(group => group.GroupId));
        foreach (var (liveGroup, replayedGroup) in live.Zip(replayed))
        {
            Assert.Equal(liveGroup.Offsets, replayedGroup.Offsets);
            if (liveGroup.State is not (GroupState.PreparingRebalance or GroupState.CompletingRebalance))
            {
                Assert.Equal(liveGroup, replayedGroup);
            }
            else if (_recorded.TryGetValue(liveGroup.GroupId, out var recorded))
            {
                Assert.Equal(recorded with { Offsets = replayedGroup.Offsets }, replayedGroup);
            }
        }
    }
}
