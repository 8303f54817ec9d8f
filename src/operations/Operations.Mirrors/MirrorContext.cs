using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Model;
using Milena.Protocol;
using Milena.Wire;

namespace Milena.Operations.Mirrors;

/// <summary>A mirror at one moment, with clients of both clusters.</summary>
public sealed class MirrorContext
{
    private const int TopicsPerRequest = 50;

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

    /// <summary>Changes the stored progress of topics, and keeps what other copiers have stored meanwhile.</summary>
    /// <param name="change">Gets a copy of a topic's latest progress. It may be called again.</param>
    /// <exception cref="ClientException">A topic's state has changed since it was read.</exception>
    internal async Task UpdateProgressAsync(
        IEnumerable<MirrorTopic> topics,
        Action<MirrorTopic, MirrorTopicProgress> change,
        CancellationToken cancellation)
    {
        foreach (var chunk in topics.Chunk(TopicsPerRequest))
        {
            var isStored = false;
            while (!isStored)
            {
                isStored = await TrySetProgressAsync(chunk, change, cancellation);
            }
        }
    }

    /// <summary>Makes the same change to the progress of each topic.</summary>
    internal Task UpdateProgressAsync(
        IEnumerable<MirrorTopic> topics, Action<MirrorTopicProgress> change, CancellationToken cancellation) =>
        UpdateProgressAsync(topics, (_, progress) => change(progress), cancellation);

    internal Task SetConnectorStateAsync(string connector, CopiedConnectorState state, CancellationToken cancellation) =>
        ChangeAsync(
            MirrorAction.SetCopies,
            new() { Connectors = [new() { Name = connector, State = (sbyte)state }] },
            cancellation);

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

    /// <returns>False if the controller refuses because a topic's progress is no longer the expected one.</returns>
    private async Task<bool> TrySetProgressAsync(
        MirrorTopic[] topics, Action<MirrorTopic, MirrorTopicProgress> change, CancellationToken cancellation)
    {
        var expected = FindLatestProgress(topics);
        var request = new AlterMirrorRequest();
        foreach (var (topic, progress) in topics.Zip(expected))
        {
            var altered = ToAlteredTopic(topic);
            altered.ExpectedProgress = progress.Encode();
            altered.Progress = progress.With(copy => change(topic, copy)).Encode();
            request.Topics.Add(altered);
        }

        try
        {
            await ChangeAsync(MirrorAction.SetProgress, request, cancellation);
            return true;
        }
        catch (ClientException e)
            when (e.Code == ErrorCode.InvalidUpdateVersion && !FindLatestProgress(topics).SequenceEqual(expected))
        {
            return false;
        }
    }

    private List<MirrorTopicProgress> FindLatestProgress(MirrorTopic[] topics)
    {
        var latest = FindLatestTopics().IntersectBy(topics.Select(topic => topic.Id), topic => topic.Id)
            .ToDictionary(topic => topic.Id);
        return [.. topics.Select(topic => latest.GetValueOrDefault(topic.Id, topic).Progress)];
    }
}
