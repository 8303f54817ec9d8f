namespace Milena.Security.Auditing;

/// <summary>
/// Bounds the events of one kind within a window, and loses no count. The first of equal events passes, and its repeats
/// are counted. Not thread-safe.
/// </summary>
/// <remarks>
/// Beyond the limits, an event loses its names, so that it equals the client's other events. Beyond
/// <see cref="MaxSummaries"/> such events, it also loses its client.
/// </remarks>
/// <param name="maxEvents">How many different events pass with their names.</param>
/// <param name="maxEventsOfClient">How many of them one principal may cause from one address.</param>
internal sealed class RepeatCounter(int maxEvents, int maxEventsOfClient)
{
    private const int MaxSummaries = 1_000;
    private const string Any = "*";

    private readonly Dictionary<Key, Repeats> _seen = [];
    private readonly Dictionary<Client, int> _eventsByClient = [];

    /// <param name="Principal">Null for a failed login.</param>
    private readonly record struct Client(Principal? Principal, string Host);

    /// <summary>The members in which equal events agree: all but the time and the correlation id.</summary>
    private readonly record struct Key(
        Client Client, string Method, DecisionKey? Decision, (string Mechanism, string Reason)? Login);

    private readonly record struct DecisionKey(
        Operation Operation, Resource Resource, string? ClientId, string? Path, string About);

    /// <returns>The event to record, perhaps without its names; null if it was counted as a repeat.</returns>
    public AuditEvent? Add(AuditEvent happened)
    {
        if (TryCountRepeat(happened))
        {
            return null;
        }

        var client = GetClient(happened);
        var eventsOfClient = _eventsByClient.GetValueOrDefault(client);
        if (_seen.Count < maxEvents && eventsOfClient < maxEventsOfClient)
        {
            _eventsByClient[client] = eventsOfClient + 1;
            return Remember(happened);
        }

        var summary = Summarize(happened, client);
        if (_seen.Count >= maxEvents + MaxSummaries && !_seen.ContainsKey(GetKey(summary)))
        {
            summary = Summarize(happened, new Client(Principal.User(Any), Any));
        }

        return TryCountRepeat(summary) ? null : Remember(summary);
    }

    /// <summary>Begins the next window.</summary>
    /// <returns>One event for the repeats of each event that has passed.</returns>
    public List<AuditEvent> EndWindow()
    {
        var events = _seen.Values.Select(repeats => repeats.ToEvent()).OfType<AuditEvent>().ToList();
        _seen.Clear();
        _eventsByClient.Clear();
        return events;
    }

    private static Client GetClient(AuditEvent happened) =>
        new((happened as AuditEvent.Decision)?.Principal, happened.Host);

    private static Key GetKey(AuditEvent happened) => new(
        GetClient(happened),
        happened.Method,
        happened is AuditEvent.Decision decision ? GetDecisionKey(decision) : null,
        happened is AuditEvent.FailedLogin login ? (login.Mechanism, login.Reason) : null);

    private static DecisionKey GetDecisionKey(AuditEvent.Decision decision) =>
        new(decision.Operation, decision.Resource, decision.ClientId, decision.Path, string.Join('\n', decision.About));

    private static AuditEvent Summarize(AuditEvent happened, Client client)
    {
        if (happened is not AuditEvent.Decision decision)
        {
            return new AuditEvent.FailedLogin(happened.Time, Any, client.Host, Mechanism: Any, Reason: Any);
        }

        var resource = decision.Resource with { Name = Any };
        return new AuditEvent.Decision(
            decision.Time, Any, client.Principal!, client.Host, decision.Operation, resource, decision.IsGranted);
    }

    private bool TryCountRepeat(AuditEvent happened)
    {
        if (!_seen.TryGetValue(GetKey(happened), out var repeats))
        {
            return false;
        }

        repeats.Add(happened);
        return true;
    }

    private AuditEvent Remember(AuditEvent happened)
    {
        _seen.Add(GetKey(happened), new Repeats());
        return happened;
    }

    private sealed class Repeats
    {
        private AuditEvent? _first;
        private DateTimeOffset _lastTime;
        private long _count;

        public void Add(AuditEvent repeat)
        {
            _first ??= repeat;
            _lastTime = repeat.Time;
            _count++;
        }

        /// <returns>Null if there was no repeat.</returns>
        public AuditEvent? ToEvent() => _count > 1 ? _first! with { Count = _count, LastTime = _lastTime } : _first;
    }
}
