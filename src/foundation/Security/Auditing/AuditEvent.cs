namespace Milena.Security.Auditing;

/// <summary>Something that an audit hears of. It has names, addresses and decisions, and never what a request carries.</summary>
/// <param name="Method">What the client asked for, such as <c>kafka.CreateTopics</c>.</param>
/// <param name="Host">The client's address without its port.</param>
public abstract record AuditEvent(DateTimeOffset Time, string Method, string Host)
{
    /// <summary>Clients choose some of the texts, and thousands of events may wait.</summary>
    private const int MaxLength = 256;
    private const int MostNames = 20;

    public string Method { get; } = Short(Method)!;

    /// <summary>A client was allowed to do something, or was not.</summary>
    public sealed record Decision(DateTimeOffset Time, string Method, Principal Principal, string Host, Operation Operation, Resource Resource, bool IsGranted) : AuditEvent(Time, Method, Host)
    {
        public Resource Resource { get; } = Resource with { Name = Short(Resource.Name)! };

        /// <summary>What the client calls itself; null for nothing.</summary>
        public string? ClientId { get; init => field = Short(value); }

        /// <summary>By which the client knows the answer to its request; null over HTTP.</summary>
        public int? CorrelationId { get; init; }

        /// <summary>What a request about the whole cluster names, such as users; empty for others.</summary>
        public IReadOnlyList<string> About { get; init => field = Few(value); } = [];

        /// <summary>Of a request over HTTP, without its query; null for others.</summary>
        public string? Path { get; init => field = Short(value); }
    }

    /// <summary>A client could not prove who it is.</summary>
    /// <param name="Mechanism">Such as <c>SCRAM-SHA-512</c>.</param>
    /// <param name="Reason">As in the node's log, without a secret.</param>
    public sealed record FailedLogin(DateTimeOffset Time, string Method, string Host, string Mechanism, string Reason) : AuditEvent(Time, Method, Host)
    {
        public string Reason { get; } = Short(Reason)!;
    }

    private static IReadOnlyList<string> Few(IReadOnlyList<string> names) => names.Count <= MostNames
        ? [.. names.Select(name => Short(name)!)]
        : [.. names.Take(MostNames).Select(name => Short(name)!), $"and {names.Count - MostNames} more"];

    private static string? Short(string? text) => text?.Length > MaxLength ? text[..MaxLength] + "…" : text;
}
