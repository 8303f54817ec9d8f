using System.Globalization;

namespace Milena.Settings;

/// <summary>
/// The timeouts by which nodes take each other for failed. All of them are derived here, so that they stay in order.
/// </summary>
/// <remarks>
/// The built-in values are shorter than Kafka's defaults, for a fast fail-over. Settings can only lengthen them. Once
/// the session or one of the timeouts that it depends on is lengthened, a broker that is cut off stops before it is
/// fenced: it notices within <see cref="CheckQuorum"/> that the quorum is silent, waits for
/// <see cref="ControllerContact"/>, and both end before <see cref="Session"/>.
/// </remarks>
public sealed class FailureTimeouts
{
    private const int BuiltInSessionMs = 1500;
    private const int BuiltInFetchMs = 1000;
    private const int BuiltInElectionMs = 500;
    private const int BuiltInRequestMs = 1000;

    /// <summary>
    /// Covers the periodic checks by which a broker learns that it has lost contact, and the wait of its last fetch at
    /// the leader.
    /// </summary>
    private const int MarginMs = 1000;

    /// <summary>Keeps multiples of a timeout within an int.</summary>
    private const int MaxMs = 3_600_000;

    private readonly StaticSettings _settings;
    private readonly List<string> _corrections = [];

    public FailureTimeouts(StaticSettings settings)
    {
        _settings = settings;
        var fetchMs = ReadClampedMs("controller.quorum.fetch.timeout.ms", BuiltInFetchMs);
        var electionMs = ReadClampedMs("controller.quorum.election.timeout.ms", BuiltInElectionMs);
        QuorumFetch = Ms(fetchMs);
        QuorumElection = Ms(electionMs);
        QuorumRequest = Ms(ReadClampedMs("controller.quorum.request.timeout.ms", BuiltInRequestMs));
        QuorumElectionBackoffMax = Ms(ReadClampedMs("controller.quorum.election.backoff.max.ms", 300));
        // A follower needs several attempts before its fetch timeout ends.
        QuorumRetryBackoff = Ms(ReadClampedMs("controller.quorum.retry.backoff.ms", 50, min: 10, max: fetchMs / 4));
        HeartbeatInterval = Ms(ReadClampedMs("broker.heartbeat.interval.ms", 300));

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
        // By default, this is four times the interval between a node's quorum requests, and ends before the heartbeats'
        // timeout.
        QuorumSilence = Ms(isLengthened ? sessionMs : BuiltInFetchMs);
    }

    public static FailureTimeouts Default { get; } = new(StaticSettings.Defaults);

    /// <summary>A follower of the quorum without a response for this long stands for election.</summary>
    public TimeSpan QuorumFetch { get; }

    /// <summary>A leader of the quorum that no majority has fetched from for this long resigns.</summary>
    public TimeSpan CheckQuorum => QuorumFetch * 1.5;

    public TimeSpan QuorumElection { get; }

    public TimeSpan QuorumElectionBackoffMax { get; }

    /// <summary>How long a node waits for one response of another node.</summary>
    public TimeSpan QuorumRequest { get; }

    public TimeSpan QuorumRetryBackoff { get; }

    /// <summary>The interval of Akka's heartbeats.</summary>
    public TimeSpan HeartbeatInterval { get; }

    /// <summary>How long Akka's heartbeats may pause before a node is unreachable.</summary>
    public TimeSpan Session { get; }

    /// <summary>How long an unreachable broker must also have sent no quorum request, before it is fenced.</summary>
    public TimeSpan QuorumSilence { get; }

    /// <summary>How long a broker takes records after it has noticed that the quorum has no leader for it.</summary>
    public TimeSpan ControllerContact { get; }

    /// <summary>A sentence for each setting whose value is not used as given.</summary>
    public IReadOnlyList<string> Corrections => _corrections;

    /// <summary>
    /// Lengthens a timeout for silence by as much as the session is lengthened. Such timeouts thus keep their order.
    /// </summary>
    public TimeSpan ForSilence(TimeSpan builtIn) => builtIn + Session - Ms(BuiltInSessionMs);

    /// <summary>
    /// Lengthens a timeout for one response by as much as the quorum's request timeout is lengthened.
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

        return effective;
    }
}
