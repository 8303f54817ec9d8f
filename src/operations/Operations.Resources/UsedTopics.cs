namespace Milena.Operations.Resources;

/// <summary>
/// The topics that the file's connectors and SQL statements use. They, and their subjects, are never pruned.
/// </summary>
internal sealed class UsedTopics
{
    private readonly HashSet<string> _names = [];
    private readonly List<Predicate<string>> _patterns = [];

    /// <summary>
    /// The resources whose topics are not known, each with the reason. While there is one, no topic or subject may be
    /// pruned.
    /// </summary>
    public List<(Resource Resource, string Reason)> Unknown { get; } = [];

    /// <summary>
    /// Whether a converter names subjects after its records alone. Any subject without a dash may then be used.
    /// </summary>
    public bool HasRecordSubjects { get; set; }

    public void Add(IEnumerable<string> topics) => _names.UnionWith(topics);

    public void Add(Predicate<string> pattern) => _patterns.Add(pattern);

    public bool Contains(string topic) => _names.Contains(topic) || _patterns.Exists(matches => matches(topic));

    /// <summary>
    /// After its topic and a dash, a subject has <c>key</c>, <c>value</c> or the name of a record. It may be in any
    /// context.
    /// </summary>
    public bool ContainsSubject(string subject)
    {
        var name = subject[(subject.LastIndexOf(':') + 1)..];
        var dash = name.LastIndexOf('-');
        return dash > 0 ? Contains(name[..dash]) : HasRecordSubjects;
    }
}
