using Milena.Broker.Tests.Coordinators.Groups;
using Milena.Coordinators.Runtime;
using Milena.Coordinators.Transactions;
using Milena.Protocol;

namespace Milena.Broker.Tests.Coordinators.Transactions;

/// <summary>Whether and how the coordinator crashes during a log write.</summary>
public enum Crash
{
    None,

    /// <summary>The coordinator crashes before the record reaches the log.</summary>
    Lost,

    /// <summary>The record reaches the log, but the coordinator crashes before it responds.</summary>
    Pending,
}

/// <summary>
/// Drives a transaction coordinator in virtual time, with partitions that take its markers. Every record is written to
/// a log and read from there into a second coordinator, which must then agree with the first. After a crash another
/// coordinator has the log and nothing else.
/// </summary>
internal sealed class TransactionHarness
{
    private readonly TransactionSettings _settings;
    private readonly CoordinatorEffects _effects = new();
    private readonly Dictionary<TimerName, DateTimeOffset> _timers = [];
    private readonly RecordedLog _log = new();
    private readonly List<WriteMarkers> _calls = [];
    private readonly TransactionCoordinator _replica;
    private long _nextProducerId = 1000;

    /// <summary>Receives the response to the single in-flight request.</summary>
    private ReplySlot _pendingReply = new();

    public TransactionHarness(TransactionSettings? settings = null)
    {
        _settings = settings ?? new TransactionSettings();
        _replica = new TransactionCoordinator(_settings);
        Live = new TransactionCoordinator(_settings);
        Live.Loaded(Now, _effects);
        ApplyEffects();
    }

    public TransactionCoordinator Live { get; private set; }

    public DateTimeOffset Now { get; private set; } = new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);

    public SimulatedPartitions Partitions { get; } = new();

    /// <summary>Called at each log write to decide whether the coordinator crashes.</summary>
    public Func<Crash> NextCrash { get; set; } = () => Crash.None;

    /// <summary>
    /// Whether transaction markers reach the partitions immediately. If false, call <see cref="DeliverMarkers"/>.
    /// </summary>
    public bool DeliversMarkersImmediately { get; set; } = true;

    public int Writes { get; private set; }

    public int Crashes { get; private set; }

    /// <returns>The response; null where the coordinator died before it gave one.</returns>
    public TResponse? Ask<TResponse>(IRequestMessage request, short version)
        where TResponse : class, IResponseMessage
    {
        var response = _pendingReply = new ReplySlot();
        Live.Handle(
            new CoordinatorRequest(request, version, "", "", response) { SpareProducerId = _nextProducerId++ },
            Now,
            _effects);
        ApplyEffects();
        while (!response.HasResponse && !response.IsLost)
        {
            if (_calls.Count > 0)
            {
                DeliverMarkers();
            }
            else
            {
                Assert.True(_timers.Count > 0, "Nothing will respond any more.");
                Advance(_timers.Values.Min() - Now);
            }
        }

        return (TResponse?)response.Response;
    }

    /// <summary>Writes all pending transaction markers to the partitions.</summary>
    public void DeliverMarkers()
    {
        while (_calls.Count > 0)
        {
            var call = _calls[0];
            _calls.RemoveAt(0);
            Partitions.Write(call);
            Live.Returned(call, Now, _effects);
            ApplyEffects();
        }
    }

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
            Live.TimerFired(name, Now, _effects);
            ApplyEffects();
        }

        Now = until;
    }

    /// <summary>Another broker takes over.</summary>
    public void FailOver()
    {
        Crashes++;
        _pendingReply.IsLost = true;
        _timers.Clear();
        _calls.Clear();
        _effects.Clear();
        Live = new TransactionCoordinator(_settings);
        _log.ReplayInto(Live);
        Assert.Equal(_replica.Snapshot(), Live.Snapshot());
        Live.Loaded(Now, _effects);
        ApplyEffects();
    }

    private sealed class ReplySlot
    {
        public IResponseMessage? Response { get; set; }

        public bool HasResponse => Response is not null;

        public bool IsLost { get; set; }
    }

    private void ApplyEffects()
    {
        if (_effects.Appends)
        {
            Writes++;
            var crash = NextCrash();
            if (crash != Crash.Lost)
            {
                _log.ReplayInto(_replica, from: _log.Append(_effects, Now));
                Assert.Equal(0, _replica.MalformedRecords);
            }

            if (crash != Crash.None)
            {
                FailOver();
                return;
            }
        }

        foreach (var (timer, due) in _effects.Timers)
        {
            _timers.Remove(timer);
            if (due is { } time)
            {
                _timers.Add(timer, Now + time);
            }
        }

        foreach (var (replyTo, response) in _effects.Replies)
        {
            var result = (ReplySlot)replyTo;
            Assert.False(result.HasResponse, "A request gets two responses.");
            result.Response = response;
        }

        _calls.AddRange(_effects.Calls.Cast<WriteMarkers>());
        _effects.Clear();
        // Assert.Equal takes longer than the step, and some tests make 30,000 steps.
        if (!_replica.Snapshot().SequenceEqual(Live.Snapshot()))
        {
            Assert.Equal(_replica.Snapshot(), Live.Snapshot());
        }

        if (DeliversMarkersImmediately)
        {
            DeliverMarkers();
        }
    }
}
