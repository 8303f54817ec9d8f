namespace Milena.Akka.Persistence.Storage;

/// <summary>
/// Reads and writes one version of the two topics' logs. After a restore, a forced cutover or a recreated topic, its
/// calls fail, so that nothing from the old logs reaches the new ones.
/// </summary>
internal sealed class Session
{
    public Session(Topics topics, Payloads payloads, PersistenceOptions options)
    {
        var deletions = new Deletions(topics);
        Topics = topics;
        Deletions = deletions;
        Reader = new EventReader(topics, deletions);
        Snapshots = new Snapshots(topics, payloads, deletions, options);
        Writer = new EventWriter(topics, payloads, deletions, Snapshots, options);
    }

    public Topics Topics { get; }

    public Deletions Deletions { get; }

    public EventReader Reader { get; }

    public EventWriter Writer { get; }

    public Snapshots Snapshots { get; }
}
