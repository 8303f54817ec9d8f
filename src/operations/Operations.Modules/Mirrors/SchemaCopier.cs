using Milena.Client;
using Milena.Operations.Mirrors;
using Milena.Operations.Mirrors.Back;
using Milena.SchemaRegistry.Mirroring;
using Milena.Wire;

namespace Milena.Operations.Modules.Mirrors;

/// <summary>
/// Mirrors schemas. The state of a subject's topic decides whether the subject is copied from the source or back to it.
/// </summary>
internal sealed class SchemaCopier(SourceRegistries registries) : IMirrorCopier, IFailbackPrerequisite, IDisposable
{
    /// <summary>
    /// A round reads the whole registry, so the pause after it is this many times as long as the round.
    /// </summary>
    private const int PauseFactor = 10;

    private static readonly TimeSpan MinPause = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan MaxPause = TimeSpan.FromMinutes(1);

    /// <summary>Keeps a failback's copy apart from this copier's own rounds.</summary>
    private readonly SemaphoreSlim _copying = new(1);

    private readonly SharedSlot _sharedSlot = new();

    /// <summary>The registry's end offset, and the topics' states, before the last copy for a failback.</summary>
    private long _returnedEndOffset = -1;
    private HashSet<(Guid Id, int Epoch)> _returnedTopics = [];

    /// <summary>
    /// The topics that were cut over during the previous pass. If such a topic has failed back since, its latest
    /// schemas must still be copied to the source.
    /// </summary>
    private HashSet<string> _previouslySwitchedTopics = [];

    public string Kind => "schemas";

    public TimeSpan Interval { get; private set; } = MinPause;

    public bool IsWanted(MirrorSettings settings) => settings.SchemasUrl is not null;

    public async Task<IReadOnlyList<MirrorNote>> CopyAsync(MirrorContext context, CancellationToken cancellation)
    {
        var notes = await RunRoundAloneAsync(context, cancellation);
        return
        [
            .. notes.Select(note => new MirrorNote(note.Subject, note.Text, note.IsConflict)),
            .. await _sharedSlot.DescribeAsync(context, cancellation),
        ];
    }

    public async Task CopyToSourceAsync(MirrorContext context, CancellationToken cancellation)
    {
        var endOffset = await registries.GetRegistryMirror(context.Name).ReadLocalEndOffsetAsync(cancellation);
        var topics = context.Topics.Select(topic => (topic.Id, topic.Epoch)).ToHashSet();
        if (endOffset != _returnedEndOffset || !topics.SetEquals(_returnedTopics))
        {
            await RunRoundAloneAsync(context, cancellation);
            _returnedEndOffset = endOffset;
            _returnedTopics = topics;
        }
    }

    /// <summary>Sends the last keys, which have a log of their own.</summary>
    public async Task HandBackAsync(
        MirrorContext context, IReadOnlyList<MirrorTopic> topics, CancellationToken cancellation)
    {
        var notes = await RunRoundAloneAsync(context, cancellation);
        RequireNoConflict(context, topics, notes.Where(note => note.IsAboutKeys));
    }

    public void Dispose() => _copying.Dispose();

    private async Task<IReadOnlyList<SchemaNote>> RunRoundAloneAsync(
        MirrorContext context, CancellationToken cancellation)
    {
        await _copying.WaitAsync(cancellation);
        try
        {
            return await RunRoundAsync(context, cancellation);
        }
        finally
        {
            _copying.Release();
        }
    }

    private async Task<IReadOnlyList<SchemaNote>> RunRoundAsync(MirrorContext context, CancellationToken cancellation)
    {
        var began = context.Time.GetTimestamp();
        var returning = context.Topics.Where(IsReturning).Select(topic => topic.Name).ToHashSet();
        var names = context.Topics.Select(topic => topic.Name).ToHashSet();
        Func<string, bool>? isReturningSubject = null;
        if (returning.Count > 0)
        {
            isReturningSubject = subject =>
                FindTopicOfSubject(subject, names) is not { } topic || returning.Contains(topic);
        }

        var notes = await registries.GetRegistryMirror(context.Name)
            .CopyAsync(CreateFollowedSubjectFilter(context), isReturningSubject, cancellation);
        _previouslySwitchedTopics = [.. context.Topics.Where(topic => !IsFollowing(topic)).Select(topic => topic.Name)];
        Interval = TimeSpan.FromTicks(
            Math.Clamp(PauseFactor * context.Time.GetElapsedTime(began).Ticks, MinPause.Ticks, MaxPause.Ticks));
        if (returning.Count > 0)
        {
            const string text =
                "New schemas and keys go back, as do permanent deletions of keys. Other deletions and settings do not.";
            return [.. notes, new SchemaNote("way back", text)];
        }

        return notes;
    }

    public async Task FinishAsync(
        MirrorContext context, IReadOnlyList<MirrorTopic> topics, CancellationToken cancellation)
    {
        var notes =
            await registries.GetRegistryMirror(context.Name)
                .CopyAsync(CreateFollowedSubjectFilter(context), null, cancellation);
        RequireNoConflict(context, topics, notes);
    }

    private static void RequireNoConflict(
        MirrorContext context, IReadOnlyList<MirrorTopic> topics, IEnumerable<SchemaNote> notes)
    {
        var names = context.Topics.Select(topic => topic.Name).ToHashSet();
        if (notes.FirstOrDefault(note => note.IsConflict && AffectsTopics(note.Subject)) is { } conflict)
        {
            throw new MirrorRejectedException(
                $"The subject {conflict.Subject} is in conflict with the source's. {conflict.Text}");
        }

        bool AffectsTopics(string subject) =>
            FindTopicOfSubject(subject, names) is not { } topic || topics.Any(mirrorTopic => mirrorTopic.Name == topic);
    }

    private bool IsReturning(MirrorTopic topic)
    {
        var hasJustReturned = IsFollowing(topic) && _previouslySwitchedTopics.Contains(topic.Name);
        return hasJustReturned || topic.State is MirrorState.Returning or MirrorState.HandingBack;
    }

    private static bool IsFollowing(MirrorTopic topic) =>
        topic.State is MirrorState.Following or MirrorState.CatchingUp or MirrorState.Sealing;

    /// <summary>
    /// Selects the subjects to copy from the source. A mirrored topic's subject is copied until that topic is cut over.
    /// Other subjects are copied until the last topic is cut over.
    /// </summary>
    private static Func<string, bool> CreateFollowedSubjectFilter(MirrorContext context)
    {
        var names = context.Topics.Select(topic => topic.Name).ToHashSet();
        var following = context.Topics.Where(IsFollowing).Select(topic => topic.Name).ToHashSet();
        return subject =>
        {
            if (FindTopicOfSubject(subject, names) is { } topic && names.Contains(topic))
            {
                return following.Contains(topic);
            }

            return following.Count > 0 || names.Count == 0;
        };
    }

    /// <summary>
    /// The topic in <c>TOPIC-key</c>, <c>TOPIC-value</c> and <c>TOPIC-RECORD</c>; null for a subject that any topic may
    /// use.
    /// </summary>
    public static string? FindTopicOfSubject(string subject, HashSet<string> mirrored)
    {
        // Strip the schema context from a subject of the form ":.context:name".
        var hasContext = subject.StartsWith(":.", StringComparison.Ordinal);
        var name = hasContext ? subject[(subject.IndexOf(':', 1) + 1)..] : subject;
        var dash = name.LastIndexOf('-');
        if (dash <= 0)
        {
            return null;
        }

        var topic = name[..dash];
        var isKeyOrValue = name[(dash + 1)..] is "key" or "value";
        return isKeyOrValue || mirrored.Contains(topic) ? topic : null;
    }
}
