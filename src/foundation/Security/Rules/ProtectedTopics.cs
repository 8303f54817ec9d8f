using System.Collections.Frozen;

namespace Milena.Security.Rules;

/// <summary>
/// The topics that hold the services' instructions and secrets. A client that writes one has that service's rights.
/// </summary>
/// <remarks>The usual names count too, because a node without a broker may have topics of its own.</remarks>
/// <param name="configured">The names in a node's settings.</param>
public sealed class ProtectedTopics(IEnumerable<string> configured)
{
    private readonly FrozenSet<string> _configured = configured.ToFrozenSet(StringComparer.Ordinal);

    public IReadOnlyCollection<string> Configured => _configured;

    /// <remarks>Called for each decision on a topic. It does not allocate.</remarks>
    public bool Contains(string topic) => _configured.Contains(topic) || IsOfConnect(topic) || IsOfSql(topic);

    private static bool IsOfConnect(string topic) =>
        topic is "_connect-hub" or "_connect-hub-files"
        || topic.EndsWith("connect-configs", StringComparison.Ordinal)
        || topic.EndsWith("connect-offsets", StringComparison.Ordinal)
        || topic.EndsWith("connect-status", StringComparison.Ordinal);

    private static bool IsOfSql(string topic) =>
        topic.StartsWith("_confluent-ksql-", StringComparison.Ordinal)
        && topic.EndsWith("_command_topic", StringComparison.Ordinal);
}
