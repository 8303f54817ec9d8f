namespace Milena.Akka.Persistence.Storage;

/// <summary>
/// Reads and writes one version of the two topics' logs. After a restore, a forced cutover or a recreated topic, its
/// calls fail, so that nothing from the old logs reaches the new ones.
/// </summary>
internal sealed class Session
{
    public Session(Topics topics, Payloads payloads, int maxSnapshots)
    {
        var deletions = new Deletions(topics);
        Topics = topics;
        Reader = new EventReader(topics, deletions);
        Snapshots = new Snapshots(topics, payloads, deletions, maxSnapshots);
        Writer = new EventWriter(topics, payloads, deletions, Snapshots);
    }

    public Topics Topics { get; }

    public EventReader Reader { get; }

    public EventWriter Writer { get; }

    public Snapshots Snapshots { get; }
}
