using System.Globalization;

namespace Milena.Settings;

/// <summary>
/// The timeouts after which nodes consider each other failed. They are computed together to keep their relative order.
/// </summary>
/// <remarks>
/// The built-in values are shorter than Kafka's defaults, for fast failover. Settings can only lengthen them. If the
/// session, fetch or election timeout is lengthened, an isolated broker stops accepting records before it is fenced. It
/// detects the loss of the quorum within <see cref="CheckQuorum"/> and then waits for <see cref="ControllerContact"/>.
/// The sum of the two is less than <see cref="Session"/>.
/// </remarks>
public sealed class FailureTimeouts
{
    private const int BuiltInSessionMs = 1500;
    private const int BuiltInFetchMs = 1000;
    private const int BuiltInElectionMs = 500;
    private const int BuiltInRequestMs = 1000;

    /// <summary>
    /// Extra detection time. It covers the interval of the broker's periodic contact check, and the time that the
    /// broker's last fetch may wait at the quorum leader.
    /// </summary>
    private const int MarginMs = 1000;

    /// <summary>Keeps multiples of a timeout within an int.</summary>
    private const int MaxMs = 3_600_000;

    private readonly StaticSettings _settings;
    private readonly List<string> _corrections = [];
    private readonly Dictionary<string, string> _effectiveValues = [];

    public FailureTimeouts(StaticSettings settings)
    {
        _settings = settings;
        var fetchMs = ReadClampedMs("controller.quorum.fetch.timeout.ms", BuiltInFetchMs);
        var electionMs = ReadClampedMs("controller.quorum.election.timeout.ms", BuiltInElectionMs);
        QuorumFetch = Ms(fetchMs);
        QuorumElection = Ms(electionMs);
        QuorumRequest = Ms(ReadClampedMs("controller.quorum.request.timeout.ms", BuiltInRequestMs));
        QuorumElectionBackoffMax = Ms(ReadClampedMs("controller.quorum.election.backoff.max.ms", builtIn: 300));
        // A follower needs several attempts before its fetch timeout ends.
        QuorumRetryBackoff = Ms(
            ReadClampedMs("controller.quorum.retry.backoff.ms", builtIn: 50, min: 10, max: fetchMs / 4));
        HeartbeatInterval = Ms(ReadClampedMs("broker.heartbeat.interval.ms", builtIn: 1000, min: 300));

        const string sessionName = "broker.session.timeout.ms";
        var isLengthened = fetchMs > BuiltInFetchMs
            || electionMs > BuiltInElectionMs
            || FindConfiguredMs(sessionName) > BuiltInSessionMs;
        var detectionMs = (int)CheckQuorum.TotalMilliseconds + MarginMs;
        // An election takes up to twice its timeout, and should not affect clients.
        var maxElectionLength = 2 * electionMs;
        var minSessionMs = isLengthened ? detectionMs + maxElectionLength : BuiltInSessionMs;
        var sessionMs = ReadClampedMs(sessionName, minSessionMs, minSessionMs, Math.Max(minSessionMs, MaxMs));
        Session = Ms(sessionMs);
        ControllerContact = Ms(isLengthened ? sessionMs - detectionMs : maxElectionLength);
        ContactLease = isLengthened ? Ms(sessionMs - (MarginMs / 2)) : null;
    }

    public static FailureTimeouts Default { get; } = new(StaticSettings.Defaults);

    /// <summary>A quorum follower starts an election if it gets no fetch response for this long.</summary>
    public TimeSpan QuorumFetch { get; }

    /// <summary>The quorum leader stops serving if it receives no fetches from a majority for this long.</summary>
    public TimeSpan CheckQuorum => QuorumFetch * 1.5;

    public TimeSpan QuorumElection { get; }

    public TimeSpan QuorumElectionBackoffMax { get; }

    /// <summary>How long a node waits for one response of another node.</summary>
    public TimeSpan QuorumRequest { get; }

    public TimeSpan QuorumRetryBackoff { get; }

    /// <summary>The interval of Akka's heartbeats.</summary>
    public TimeSpan HeartbeatInterval { get; }

    /// <summary>How long Akka's heartbeats and a broker's quorum requests may pause before it is fenced.</summary>
    public TimeSpan Session { get; }

    /// <summary>How long a broker keeps accepting records after it has lost contact with the quorum leader.</summary>
    public TimeSpan ControllerContact { get; }

    /// <summary>
    /// How long a broker accepts records after sending a fetch that the quorum leader has answered. Null with the
    /// built-in timeouts, whose <see cref="Session"/> is too short for that on a busy machine.
    /// </summary>
    public TimeSpan? ContactLease { get; }

    /// <summary>A warning for each setting whose configured value was clamped.</summary>
    public IReadOnlyList<string> Corrections => _corrections;

    /// <summary>The milliseconds that are in force for a setting; null if it is none of these timeouts.</summary>
    public string? FindEffectiveValue(string name) => _effectiveValues.GetValueOrDefault(name);

    /// <summary>
    /// Extends an inactivity timeout by the amount that <see cref="Session"/> exceeds its built-in value, so that the
    /// timeouts keep their relative order.
    /// </summary>
    public TimeSpan ForSilence(TimeSpan builtIn) => builtIn + Session - Ms(BuiltInSessionMs);

    /// <summary>
    /// Extends a response timeout by the amount that <see cref="QuorumRequest"/> exceeds its built-in value.
    /// </summary>
    public TimeSpan ForResponse(TimeSpan builtIn) => builtIn + QuorumRequest - Ms(BuiltInRequestMs);

    private static TimeSpan Ms(int ms) => TimeSpan.FromMilliseconds(ms);

    private int? FindConfiguredMs(string name) =>
        _settings.FindSet(name) is { } text ? int.Parse(text, CultureInfo.InvariantCulture) : null;

    private int ReadClampedMs(string name, int builtIn, int? min = null, int max = MaxMs)
    {
        var configured = FindConfiguredMs(name) ?? builtIn;
        var effective = Math.Clamp(configured, min ?? builtIn, max);
        if (effective != configured)
        {
            var bound = effective > configured ? "shortest" : "longest";
            _corrections.Add(
                $"{name} is {effective} instead of {configured}: that is the {bound} value that fits the other failure detectors");
        }

        _effectiveValues[name] = effective.ToString(CultureInfo.InvariantCulture);
        return effective;
    }
}
