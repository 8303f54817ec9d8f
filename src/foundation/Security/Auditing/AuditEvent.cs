namespace Milena.Security.Auditing;

/// <summary>An event for the audit log. It holds names, addresses and decisions, never a request's payload.</summary>
/// <param name="Method">What the client asked for, such as <c>kafka.CreateTopics</c>.</param>
/// <param name="Host">The client's address without its port.</param>
public closed record AuditEvent(DateTimeOffset Time, string Method, string Host)
{
    /// <summary>
    /// Texts are cut to this length, because clients choose some of them and thousands of events may be queued.
    /// </summary>
    private const int MaxLength = 256;
    private const int MaxNames = 20;

    public string Method { get; } = Truncate(Method)!;

    /// <summary>How many occurrences the event stands for. The first was at <see cref="Time"/>.</summary>
    public long Count { get; init; } = 1;

    /// <summary>The time of the last occurrence; null if there was only one.</summary>
    public DateTimeOffset? LastTime { get; init; }

    /// <summary>An authorization decision: a client was allowed or denied an operation.</summary>
    public sealed record Decision(
        DateTimeOffset Time,
        string Method,
        Principal Principal,
        string Host,
        Operation Operation,
        Resource Resource,
        bool IsGranted)
        : AuditEvent(Time, Method, Host)
    {
        public Resource Resource { get; } = Resource with { Name = Truncate(Resource.Name)! };

        /// <summary>The client id; null if the client sent none.</summary>
        public string? ClientId { get; init => field = Truncate(value); }

        /// <summary>The request's correlation id; null over HTTP.</summary>
        public int? CorrelationId { get; init; }

        /// <summary>The names in a cluster-wide request, such as user names; empty for other requests.</summary>
        public IReadOnlyList<string> About { get; init => field = TruncateNames(value); } = [];

        /// <summary>The path of an HTTP request, without its query; null for other requests.</summary>
        public string? Path { get; init => field = Truncate(value); }
    }

    /// <summary>A client failed to authenticate.</summary>
    /// <param name="Mechanism">Such as <c>SCRAM-SHA-512</c>.</param>
    /// <param name="Reason">As in the node's log, without a secret.</param>
    public sealed record FailedLogin(DateTimeOffset Time, string Method, string Host, string Mechanism, string Reason)
        : AuditEvent(Time, Method, Host)
    {
        public string Reason { get; } = Truncate(Reason)!;
    }

    private static IReadOnlyList<string> TruncateNames(IReadOnlyList<string> names)
    {
        if (names.Count <= MaxNames)
        {
            return [.. names.Select(name => Truncate(name)!)];
        }

        return [.. names.Take(MaxNames).Select(name => Truncate(name)!), $"and {names.Count - MaxNames} more"];
    }

    private static string? Truncate(string? text) => text?.Length > MaxLength ? text[..MaxLength] + "…" : text;
}
