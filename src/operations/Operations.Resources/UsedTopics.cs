namespace Milena.Operations.Resources;

/// <summary>The topics that the file's connectors and SQL statements use. They, and their subjects, are never pruned.</summary>
internal sealed class UsedTopics
{
    private readonly HashSet<string> _names = [];
    private readonly List<Predicate<string>> _patterns = [];

    /// <summary>The resources whose topics are not known, each with the reason. While there is one, no topic or subject may be pruned.</summary>
    public List<(Resource Resource, string Reason)> Unknown { get; } = [];

    public void Add(IEnumerable<string> topics) => _names.UnionWith(topics);

    public void Add(Predicate<string> pattern) => _patterns.Add(pattern);

    public bool Contains(string topic) => _names.Contains(topic) || _patterns.Exists(matches => matches(topic));

    public bool ContainsSubject(string subject) =>
        subject.LastIndexOf('-') is > 0 and var dash && subject[dash..] is "-key" or "-value" && Contains(subject[..dash]);
}
