namespace Milena.Operations.Resources;

/// <summary>
/// The topics that the file's connectors and SQL statements use. They, and their subjects, are never pruned.
/// </summary>
internal sealed class UsedTopics
{
    private readonly HashSet<string> _names = [];
    private readonly List<Predicate<string>> _patterns = [];

    /// <summary>
    /// The resources whose topics are unknown, each with the reason. Any entry blocks pruning of topics and subjects.
    /// </summary>
    public List<(Resource Resource, string Reason)> UnresolvedResources { get; } = [];

    /// <summary>
    /// Whether a converter uses RecordNameStrategy. If so, any subject without a dash may be in use.
    /// </summary>
    public bool HasRecordSubjects { get; set; }

    public void Add(IEnumerable<string> topics) => _names.UnionWith(topics);

    public void Add(Predicate<string> pattern) => _patterns.Add(pattern);

    public bool Contains(string topic) => _names.Contains(topic) || _patterns.Exists(matches => matches(topic));

    /// <summary>
    /// Whether a subject may be in use. Subjects have the form <c>TOPIC-key</c>, <c>TOPIC-value</c> or
    /// <c>TOPIC-RECORD</c>, with an optional context prefix that ends in a colon.
    /// </summary>
    public bool ContainsSubject(string subject)
    {
        var name = subject[(subject.LastIndexOf(':') + 1)..];
        var dash = name.LastIndexOf('-');
        return dash > 0 ? Contains(name[..dash]) : HasRecordSubjects;
    }
}
