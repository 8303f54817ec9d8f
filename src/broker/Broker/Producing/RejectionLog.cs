using Microsoft.Extensions.Logging;
using Milena.Model;

namespace Milena.Broker.Producing;

/// <summary>
/// Logs why records are rejected, because many clients show only the error code. Each cause is logged once in an
/// interval for each topic. Thread-safe.
/// </summary>
public sealed partial class RejectionLog(ILogger logger, TimeProvider time)
{
    /// <summary>Leaves lines for other topics when one topic has ever new causes.</summary>
    private const int MaxLinesPerTopic = 10;
    private const int MaxLines = 100;
    private const int MaxTextLength = 500;

    private static readonly TimeSpan Interval = TimeSpan.FromMinutes(1);

    private readonly Lock _lock = new();
    private readonly HashSet<Cause> _logged = [];
    private long _intervalStart = time.GetTimestamp();

    /// <param name="Wording">The reason without its numbers, which differ from record to record.</param>
    private readonly record struct Cause(string Topic, ErrorCode Error, string Wording);

    /// <summary>Takes the outcome of any write, and ignores those that are no rejections.</summary>
    public void ReportOutcome(string topic, string? clientId, ErrorCode error, string? reason)
    {
        if (!IsRejection(error))
        {
            return;
        }

        topic = SanitizeText(topic);
        reason = SanitizeText(reason);
        var wording = string.Concat(reason.Where(letter => !char.IsAsciiDigit(letter)));
        if (TryTakeLine(new Cause(topic, error, wording)))
        {
            clientId = SanitizeText(clientId);
            Rejected(logger, topic, clientId, error, reason);
        }
    }

    /// <summary>False for the usual steps of the protocol, and for records that may have been stored.</summary>
    private static bool IsRejection(ErrorCode error) =>
        error is not (ErrorCode.None or ErrorCode.NotLeaderOrFollower or ErrorCode.ConcurrentTransactions
            or KeyIndexes.Conflict or ErrorCode.DuplicateSequenceNumber or ErrorCode.RequestTimedOut
            or ErrorCode.NotEnoughReplicasAfterAppend);

    /// <summary>Clients choose these texts, and must not be able to forge lines or fill the disk.</summary>
    private static string SanitizeText(string? text) =>
        string.Concat((text ?? "").Take(MaxTextLength).Select(letter => char.IsControl(letter) ? ' ' : letter));

    private bool TryTakeLine(Cause cause)
    {
        lock (_lock)
        {
            if (time.GetElapsedTime(_intervalStart) >= Interval)
            {
                _intervalStart = time.GetTimestamp();
                _logged.Clear();
            }

            var topicLines = _logged.Count(logged => logged.Topic == cause.Topic);
            if (_logged.Count >= MaxLines || topicLines >= MaxLinesPerTopic)
            {
                return false;
            }

            return _logged.Add(cause);
        }
    }

    [LoggerMessage(
        Level = LogLevel.Information,
        Message = "Rejected records for the topic {Topic} from the client '{ClientId}' with {Error}. {Reason}")]
    private static partial void Rejected(ILogger logger, string topic, string clientId, ErrorCode error, string reason);
}
