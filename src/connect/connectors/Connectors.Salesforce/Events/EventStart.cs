namespace Milena.Connectors.Salesforce;

/// <summary>
/// When a source began to wait for new events. Until the first one arrives, there is no replay id to continue from. So
/// after an interruption, the source replays all retained events, and skips those before this time.
/// </summary>
internal sealed record EventStart(DateTimeOffset Time)
{
    private const string OffsetKey = "milena_started_at";

    /// <summary>How far the worker's clock may be ahead of Salesforce's.</summary>
    private static readonly TimeSpan MaxClockSkew = TimeSpan.FromMinutes(1);

    public static EventStart? FindIn(IReadOnlyDictionary<string, object?>? offset) =>
        offset?.GetValueOrDefault(OffsetKey) is long timeMs
            ? new(DateTimeOffset.FromUnixTimeMilliseconds(timeMs))
            : null;

    public Dictionary<string, object?> AddTo(IReadOnlyDictionary<string, object?> offset) =>
        new(offset) { [OffsetKey] = Time.ToUnixTimeMilliseconds() };

    public bool IsAfter(SourceRecord record) => record.Timestamp < Time - MaxClockSkew;
}
