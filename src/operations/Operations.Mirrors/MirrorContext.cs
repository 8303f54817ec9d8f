using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Protocol;
using Milena.Wire;

namespace Milena.Operations.Mirrors;

/// <summary>A mirror at one moment, with clients of both clusters.</summary>
public sealed class MirrorContext
{
    private readonly MirrorLink _link;

    internal MirrorContext(MirrorLink link, StoredMirror stored)
    {
        _link = link;
        Stored = stored;
    }

    public string Name => Stored.Name;

    /// <summary>The mirror's settings, including secrets.</summary>
    public MirrorSettings Settings => Stored.Settings;

    /// <summary>The mirrored topics, without per-partition progress.</summary>
    public IReadOnlyList<MirrorTopic> Topics => Stored.Topics;

    /// <summary>The key-value entries that copiers have stored in the mirror's metadata.</summary>
    public IReadOnlyDictionary<string, string> Marks => Stored.Marks;

    public MilenaClient Source => _link.Source;

    /// <summary>The client of the local cluster.</summary>
    public MilenaClient Own => _link.Local;

    public TimeProvider Time => _link.Time;

    public ILogger Log => _link.Log;

    internal StoredMirror Stored { get; }

    /// <inheritdoc cref="MirrorLink.VerifiedEnds"/>
    internal IDictionary<Guid, (DateTimeOffset SwitchedAt, IReadOnlyList<long> Ends)> VerifiedEnds =>
        _link.VerifiedEnds;

    /// <inheritdoc cref="MirrorLink.RejectedTopics"/>
    internal IReadOnlySet<string> RejectedTopics
    {
        get => _link.RejectedTopics;
        set => _link.RejectedTopics = value;
    }

    /// <inheritdoc cref="MirrorLink.BlockedTopics"/>
    internal IReadOnlySet<string> BlockedTopics
    {
        get => _link.BlockedTopics;
        set => _link.BlockedTopics = value;
    }

    /// <summary>Changes the state of all these topics, or of none.</summary>
    /// <exception cref="ClientException">A topic's state has changed since it was read.</exception>
    public Task MoveAsync(
        IReadOnlyList<MirrorTopic> topics, MirrorState to, string? note, CancellationToken cancellation) =>
        MoveAsync(topics.Select(topic => ToAlteredTopic(topic, note)), to, cancellation);

    /// <summary>Stores small key-value entries in a topic's mirror metadata. A null value removes the entry.</summary>
    /// <exception cref="ClientException">The topic's state has changed since it was read.</exception>
    public Task MarkAsync(MirrorTopic topic, IReadOnlyDictionary<string, string?> marks, CancellationToken cancellation)
    {
        var alteredTopic = ToAlteredTopic(topic);
        alteredTopic.Values =
        [
            .. marks.Select(mark => new AlterMirrorRequest.NamedValue { Name = mark.Key, Value = mark.Value }),
        ];
        return ChangeAsync(MirrorAction.Mark, new() { Topics = [alteredTopic] }, cancellation);
    }

    /// <summary>Stores small key-value entries in the mirror's metadata. A null value removes the entry.</summary>
    public async Task MarkAsync(IReadOnlyDictionary<string, string?> marks, CancellationToken cancellation)
    {
        const int PerRequest = 500;
        foreach (var chunk in marks.Select(
            mark => new AlterMirrorRequest.Setting { Name = mark.Key, Value = mark.Value }).Chunk(PerRequest))
        {
            await ChangeAsync(MirrorAction.Mark, new() { Settings = [.. chunk] }, cancellation);
        }
    }

    /// <summary>Makes sure that the source's address still leads to the cluster with which the mirror began.</summary>
    /// <exception cref="MirrorRejectedException">It leads to another cluster.</exception>
    /// <exception cref="ClientException">The source does not respond.</exception>
    public async Task CheckSourceAsync(CancellationToken cancellation)
    {
        var id = await MirrorLink.GetClusterIdAsync(Source, cancellation);
        if (id != Stored.SourceClusterId)
        {
            throw new MirrorRejectedException(
                $"The cluster at {Settings.Servers} has the id {id}, and the mirror follows {Stored.SourceClusterId}. Nothing is copied from it.");
        }
    }

    /// <summary>Stores the same mark on several topics. A null value removes it.</summary>
    internal async Task MarkTopicsAsync(
        IEnumerable<MirrorTopic> topics, string name, string? value, CancellationToken cancellation)
    {
        const int PerRequest = 200;
        foreach (var chunk in topics.Select(topic => ToAlteredTopic(topic)).Chunk(PerRequest))
        {
            foreach (var topic in chunk)
            {
                topic.Values = [new() { Name = name, Value = value }];
            }

            await ChangeAsync(MirrorAction.Mark, new() { Topics = [.. chunk] }, cancellation);
        }
    }

    /// <summary>Returns the current state of the topics, which may be newer than this snapshot.</summary>
    internal IReadOnlyList<MirrorTopic> FindLatestTopics() => _link.Host.Find(Name)?.Topics ?? [];

    /// <returns>Null if the mirror has been removed.</returns>
    internal MirrorSettings? FindLatestSettings() => _link.Host.Find(Name)?.Settings;

    internal static AlterMirrorRequest.AlteredTopic ToAlteredTopic(MirrorTopic topic, string? note = null) =>
        new() { Name = topic.Name, TopicId = topic.Id, Epoch = topic.Epoch, Note = note };

    internal Task MoveAsync(
        IEnumerable<AlterMirrorRequest.AlteredTopic> topics, MirrorState to, CancellationToken cancellation) =>
        ChangeAsync(MirrorAction.Move, new() { State = (sbyte)to, Topics = [.. topics] }, cancellation);

    internal Task ChangeAsync(MirrorAction action, AlterMirrorRequest request, CancellationToken cancellation)
    {
        request.Mirror = Name;
        request.SourceClusterId = Stored.SourceClusterId;
        request.Action = (sbyte)action;
        foreach (var topic in request.Topics)
        {
            if (topic.Note is not null)
            {
                topic.Note = Settings.Hide(topic.Note);
            }
        }

        return _link.Host.ChangeAsync(request, cancellation);
    }
}
