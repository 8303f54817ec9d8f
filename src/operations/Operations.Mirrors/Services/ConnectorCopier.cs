using System.Text.Json.Nodes;
using Milena.Client;
using Milena.Model;
using Milena.Operations.Mirrors.Back;
using Milena.Operations.Services;
using Milena.Wire;

namespace Milena.Operations.Mirrors.Services;

/// <summary>
/// Maintains a stopped local copy of each source connector, including its offsets. The copy is marked as ready to run
/// once the original has stopped.
/// </summary>
/// <remarks>
/// A copy has the mark <c>STATE:HASH:MIRROR</c> among its settings until it is started. The hash is of the settings as
/// copied.
/// </remarks>
/// <param name="openWorker">
/// Makes a client of this node's worker, which the copier disposes; returns null if the node has none.
/// </param>
public sealed class ConnectorCopier(Func<HttpClient?> openWorker) : IMirrorCopier, IFailbackPrerequisite, IDisposable
{
    private const string Held = "held";
    private const string Ready = "ready";
    private const string Returned = "returned";

    /// <summary>The setting with the URL of a local Connect worker, for nodes that do not run one.</summary>
    private const string LocalWorkerUrlSetting = "connect.own.url";

    /// <summary>
    /// The delay before rejected settings are sent again. A worker validates settings by logging in to the connector's
    /// database, which must not receive a wrong password every few seconds.
    /// </summary>
    private static readonly TimeSpan RetryBackoff = TimeSpan.FromMinutes(1);

    private readonly Dictionary<string, ConnectorOffsetCopy> _offsets = [];
    private readonly Dictionary<string, (string Hash, JsonNode? Plugins, long At, ServiceException Error)> _rejected = [];
    private HttpClient? _sourceClient;
    private HttpClient? _localClient;

    public string Kind => "connectors";

    public TimeSpan Interval { get; private set; } = TimeSpan.FromSeconds(5);

    public bool IsWanted(MirrorSettings settings) => settings.ConnectUrl is not null;

    public async Task<IReadOnlyList<MirrorNote>> CopyAsync(MirrorContext context, CancellationToken cancellation)
    {
        _localClient ??= OpenLocalWorker(context);
        var source = CreateSourceService(context);
        var localWorker = CreateLocalService(_localClient);
        var originals = await ListedConnector.ListAsync(source, cancellation);
        var copies = await ListedConnector.ListAsync(localWorker, cancellation);
        var notes = new List<MirrorNote>();
        foreach (var original in originals.Values.OrderBy(original => original.Name, StringComparer.Ordinal))
        {
            var copy = copies.GetValueOrDefault(original.Name);
            try
            {
                if (await CopyConnectorAsync(context, original, copy, source, localWorker, cancellation) is { } note)
                {
                    notes.Add(note);
                }
            }
            catch (ServiceException e)
            {
                notes.Add(new(original.Name, DescribeError(e, original, copy), IsWarning: true));
            }
        }

        const string Orphan = $"The source has deleted it, so its last offsets are not known. To run it, unset {ListedConnector.MarkSetting}.";
        var orphans = copies.Values
            .Where(copy => !originals.ContainsKey(copy.Name) && ParseMark(copy, context) is (Held, _));
        foreach (var orphan in orphans)
        {
            notes.Add(new(orphan.Name, Orphan));
            await StoreCopiedAsync(context, orphan.Name, isIdle: true, cancellation);
        }

        if (context.Topics.Any(topic => topic.State is MirrorState.Returning or MirrorState.HandingBack))
        {
            notes.Add(
                new("way back", "Stop connectors in both clusters before --finish. Their settings do not go back."));
        }

        foreach (var deletedName in _offsets.Keys.Union(_rejected.Keys).Except(originals.Keys).ToList())
        {
            _offsets.Remove(deletedName);
            _rejected.Remove(deletedName);
        }

        // Poll faster while a user waits for a handover.
        var isHandoverPending = originals.Values.Any(
            original => original.IsStopped && copies.GetValueOrDefault(original.Name)?.Mark is not null);
        Interval = TimeSpan.FromSeconds(isHandoverPending ? 1 : 5);
        return notes;
    }

    /// <summary>
    /// Rejects the cutover while a source connector for these topics is not stopped. Even an idle connector would
    /// write its next records to the source cluster after the cutover.
    /// </summary>
    public async Task FinishAsync(
        MirrorContext context, IReadOnlyList<MirrorTopic> topics, CancellationToken cancellation)
    {
        await ReleaseAllAsync(context, cancellation);
        var source = CreateSourceService(context);
        var originals = await ListedConnector.ListAsync(source, cancellation);
        foreach (var original in originals.Values.Where(connector => !connector.IsSink && !connector.IsStopped))
        {
            var outputs = await original.ReadTopicsAsync(source, cancellation);
            var topic = outputs?.FirstOrDefault(name => topics.Any(mirrorTopic => mirrorTopic.Name == name));
            if (topic is not null)
            {
                throw new MirrorRejectedException(
                    $"The source's connector {original.Name} writes to {topic}. Stop it there first: PUT /{original.Path}/stop");
            }
        }
    }

    public async Task FinishAloneAsync(
        MirrorContext context, IReadOnlyList<MirrorTopic> topics, CancellationToken cancellation)
    {
        if (_localClient is null || _offsets.Count == 0)
        {
            return;
        }

        await ReleaseAllAsync(context, cancellation);
        var localWorker = CreateLocalService(_localClient);
        foreach (var copy in (await ListedConnector.ListAsync(localWorker, cancellation)).Values)
        {
            if (ParseMark(copy, context) is not null && _offsets.TryGetValue(copy.Name, out var offsets))
            {
                await offsets.AdvanceSinkAsync(context, localWorker, cancellation);
            }
        }
    }

    public async Task<IReadOnlyList<MirrorNote>> TakeOverAsync(MirrorContext context, CancellationToken cancellation)
    {
        _localClient ??= OpenLocalWorker(context);
        var localWorker = CreateLocalService(_localClient);
        var connectors = await ListedConnector.ListAsync(localWorker, cancellation);
        var copies = connectors.Values.Where(connector => ParseMark(connector, context) is not null);
        var notes = new List<MirrorNote>();
        foreach (var copy in copies.OrderBy(copy => copy.Name, StringComparer.Ordinal))
        {
            var subject = $"connector {copy.Name}";
            try
            {
                notes.Add(new(subject, await ReleaseCopyAsync(context, copy, localWorker, cancellation)));
            }
            catch (ServiceException e)
            {
                notes.Add(new(subject, $"It is not started. {HideSecrets(e, copy.Settings)}", IsWarning: true));
            }
        }

        foreach (var sink in connectors.Values.Where(sink => sink.IsStopped && IsReturning(sink, context)))
        {
            var text = $"It has not followed its original since the failback. Start it: milena connect resume {sink.Name}";
            notes.Add(new($"connector {sink.Name}", text, IsWarning: true));
        }

        foreach (var name in _rejected.Keys.Except(connectors.Keys))
        {
            var text = $"It was not copied: this cluster rejected its settings. Create it: milena connect apply {name}";
            notes.Add(new($"connector {name}", text, IsWarning: true));
        }

        return notes;
    }

    async Task IFailbackPrerequisite.HandBackAsync(
        MirrorContext context, IReadOnlyList<MirrorTopic> topics, CancellationToken cancellation)
    {
        if (context.Stored.Connectors.IsEmpty)
        {
            return;
        }

        using var localClient = OpenLocalWorker(context);
        var localWorker = CreateLocalService(localClient);
        var returns = new ConnectorReturn(context, topics, CreateSourceService(context), localWorker);
        var connectors = await ListedConnector.ListAsync(localWorker, cancellation);
        var copies = connectors.Values.Where(connector => context.Stored.Connectors.ContainsKey(connector.Name));
        foreach (var copy in copies)
        {
            try
            {
                if (copy.IsSink)
                {
                    if (await new SinkReturn(context, localWorker).IsAffectedAsync(copy, topics, cancellation))
                    {
                        await context.SetConnectorStateAsync(copy.Name, CopiedConnectorState.Returning, cancellation);
                    }
                }
                else if (await returns.ReturnOffsetsAsync(copy, cancellation) is { } original && copy.Mark is null)
                {
                    await FollowAgainAsync(context, original, localWorker, cancellation);
                }
            }
            catch (ServiceException e)
            {
                throw new MirrorRejectedException(
                    $"The offsets of the connector {copy.Name} cannot go back. {HideSecrets(e, copy.Settings)} "
                    + $"To finish without them: milena mirror change {context.Name} --unset connect.url");
            }
        }
    }

    public void Dispose()
    {
        _sourceClient?.Dispose();
        _localClient?.Dispose();
    }

    /// <summary>
    /// Rechecks all pending offsets before the cutover. A leader may have seen a compacted range since the last copy
    /// pass, and stops reporting such ranges after the cutover.
    /// </summary>
    private Task ReleaseAllAsync(MirrorContext context, CancellationToken cancellation) =>
        Task.WhenAll(_offsets.Values.Select(offsets => offsets.ReleaseAsync(context, cancellation)));

    /// <returns>What became of the copy.</returns>
    private static async Task<string> ReleaseCopyAsync(
        MirrorContext context, ListedConnector copy, JsonService localWorker, CancellationToken cancellation)
    {
        // The worker removes a ready mark as it starts the copy, so a repeated failover finds those that remain.
        var isIdle = HasState(context, copy.Name, CopiedConnectorState.Idle);
        var mark = isIdle ? null : $"{Ready}:{ParseMark(copy, context)!.Value.Hash}:{context.Name}";
        if (mark != copy.Mark)
        {
            var change = new JsonObject { [ListedConnector.MarkSetting] = mark };
            await localWorker.SendAsync(HttpMethod.Patch, $"{copy.Path}/config", change, cancellation);
        }

        if (isIdle)
        {
            return $"It did not run at the source, and stays stopped. To start it: milena connect resume {copy.Name}";
        }

        await localWorker.SendAsync(HttpMethod.Put, $"{copy.Path}/resume", null, cancellation);
        return "It is started.";
    }

    private static bool IsReturning(ListedConnector local, MirrorContext context) =>
        local.Mark is null && HasState(context, local.Name, CopiedConnectorState.Returning);

    private static bool HasState(MirrorContext context, string name, CopiedConnectorState state) =>
        context.Stored.Connectors.TryGetValue(name, out var stored) && stored == state;

    /// <summary>Makes the local connector follow the original's offsets again, for the next cutover.</summary>
    private static async Task FollowAgainAsync(
        MirrorContext context, ListedConnector original, JsonService localWorker, CancellationToken cancellation)
    {
        var change = new JsonObject { [ListedConnector.MarkSetting] = $"{Returned}:{original.Hash}:{context.Name}" };
        await localWorker.SendAsync(HttpMethod.Patch, $"{original.Path}/config", change, cancellation);
    }

    private HttpClient OpenLocalWorker(MirrorContext context)
    {
        if (openWorker() is { } client)
        {
            return client;
        }

        if (context.Settings.Find(LocalWorkerUrlSetting) is { } url)
        {
            return SourceService.Open(context.Settings, url);
        }

        throw new InvalidOperationException(
            $"The node that leads the quorum has no Connect worker. Name one of this cluster with {LocalWorkerUrlSetting}.");
    }

    private static JsonService CreateLocalService(HttpClient client) =>
        new(client, client.BaseAddress!, "This cluster's worker", "application/json");

    private JsonService CreateSourceService(MirrorContext context)
    {
        _sourceClient ??= SourceService.Open(context.Settings, context.Settings.ConnectUrl!);
        return new JsonService(_sourceClient, _sourceClient.BaseAddress!, "The source's worker", "application/json");
    }

    /// <returns>Null unless the connector is this mirror's copy.</returns>
    private static (string State, string Hash)? ParseMark(ListedConnector copy, MirrorContext context) =>
        copy.Mark?.Split(':', 3) is [var state, var hash, var mirror] && mirror == context.Name ? (state, hash) : null;

    private static MirrorNote? DescribeNameConflict(ListedConnector original, ListedConnector local)
    {
        if (original.IsStopped)
        {
            return null;
        }

        if (local.IsStopped)
        {
            return new(original.Name, "This cluster has its own connector of this name. Nothing is copied to it.");
        }

        return new(
            original.Name,
            "Both clusters have a connector of this name that is not stopped. Stop one of them.",
            IsWarning: true);
    }

    private async Task<MirrorNote?> CopyConnectorAsync(
        MirrorContext context,
        ListedConnector original,
        ListedConnector? copy,
        JsonService source,
        JsonService localWorker,
        CancellationToken cancellation)
    {
        var name = original.Name;
        var mark = copy is null ? null : ParseMark(copy, context);
        if (copy is { IsStopped: true }
            && IsReturning(copy, context)
            && await new SinkReturn(context, localWorker).IsCompleteAsync(copy, cancellation))
        {
            await FollowAgainAsync(context, original, localWorker, cancellation);
            mark = (Returned, original.Hash);
        }

        if (copy is not null && mark is null)
        {
            return DescribeNameConflict(original, copy);
        }

        if (copy is null && context.Stored.Connectors.ContainsKey(name))
        {
            // A deleted connector keeps its local offsets, which may be ahead of the source's.
            return new(name, "It was deleted here, and is not copied again.");
        }

        var isChangedHere = copy is not null && copy.Hash != mark!.Value.Hash;
        if (copy is null || (!isChangedHere && copy.Hash != original.Hash))
        {
            await WriteSettingsAsync(context, original, isNew: copy is null, localWorker, cancellation);
            mark = (Held, original.Hash);
        }

        await StoreCopiedAsync(context, name, isIdle: original.IsStopped || original.IsPaused, cancellation);
        var (state, copiedHash) = mark!.Value;
        if (!original.IsStopped)
        {
            // The original is running, so mark the copy as held before doing anything that could fail.
            await SetStateAsync(Held);
        }

        var offsets = _offsets.GetValueOrDefault(name) ?? new();
        _offsets[name] = offsets;
        var obstacle = await offsets.CopyAsync(context, original, source, localWorker, cancellation);
        await SetStateAsync(obstacle is null ? Ready : Held);
        var text = obstacle is null
            ? $"It is ready, with its last offsets: milena connect resume {name}"
            : $"It is stopped here. {obstacle}";
        if (isChangedHere && copiedHash != original.Hash)
        {
            text += " (Its settings have changed on both sides. This cluster's stay.)";
        }

        return new(name, text);

        async Task SetStateAsync(string next)
        {
            if (state != next)
            {
                var change = new JsonObject { [ListedConnector.MarkSetting] = $"{next}:{copiedHash}:{context.Name}" };
                await localWorker.SendAsync(HttpMethod.Patch, $"{original.Path}/config", change, cancellation);
                state = next;
            }
        }
    }

    private static async Task StoreCopiedAsync(
        MirrorContext context, string name, bool isIdle, CancellationToken cancellation)
    {
        var state = isIdle ? CopiedConnectorState.Idle : CopiedConnectorState.Copied;
        if (!HasState(context, name, state))
        {
            await context.SetConnectorStateAsync(name, state, cancellation);
        }
    }

    private async Task WriteSettingsAsync(
        MirrorContext context,
        ListedConnector original,
        bool isNew,
        JsonService localWorker,
        CancellationToken cancellation)
    {
        if (original.Settings.Values.Contains("[hidden]"))
        {
            throw new ServiceException(
                403, "The source's worker hides its passwords. The mirror's user there needs Alter on the cluster.");
        }

        // A connector can arrive before the mirrored package that it needs.
        var plugins = await localWorker.GetAsync("connector-plugins?connectorsOnly=false", cancellation);
        if (_rejected.TryGetValue(original.Name, out var last)
            && last.Hash == original.Hash
            && JsonNode.DeepEquals(last.Plugins, plugins)
            && context.Time.GetElapsedTime(last.At) < RetryBackoff)
        {
            throw last.Error;
        }

        _rejected.Remove(original.Name);
        var settings = original.ToJson($"{Held}:{original.Hash}:{context.Name}");
        try
        {
            if (isNew)
            {
                var connector = new JsonObject
                {
                    ["name"] = original.Name,
                    ["config"] = settings,
                    ["initial_state"] = "STOPPED",
                };
                await localWorker.SendAsync(HttpMethod.Post, "connectors", connector, cancellation);
                return;
            }

            var before = await localWorker.GetAsync($"{original.Path}/config", cancellation) as JsonObject ?? [];
            var removedKeys = before.Select(pair => pair.Key).Except(settings.Select(setting => setting.Key)).ToList();
            foreach (var key in removedKeys)
            {
                settings[key] = null;
            }

            // Not PUT, which would create and start the connector if a user has just deleted it.
            await localWorker.SendAsync(HttpMethod.Patch, $"{original.Path}/config", settings, cancellation);
        }
        catch (ServiceException e) when (e.Code == 400)
        {
            _rejected[original.Name] = (original.Hash, plugins, context.Time.GetTimestamp(), e);
            throw;
        }
    }

    /// <summary>
    /// Builds the status message for an error. Hides secrets, because workers quote settings in errors.
    /// </summary>
    private static string DescribeError(ServiceException error, ListedConnector original, ListedConnector? copy)
    {
        // The HTTP status does not identify a missing class, so match the message. The second wording is Kafka
        // Connect's.
        if (error.Message.StartsWith("No connector class named", StringComparison.Ordinal)
            || error.Message.StartsWith("Failed to find any class", StringComparison.Ordinal))
        {
            return $"It is not copied: this cluster lacks the class {original.Settings.GetValueOrDefault("connector.class")}.";
        }

        var summary = copy is null ? "It is not copied" : "Its copy is not up to date";
        return $"{summary}. {HideSecrets(error, original.Settings.Concat(copy?.Settings ?? original.Settings))}";
    }

    private static string HideSecrets(ServiceException error, IEnumerable<KeyValuePair<string, string?>> settings)
    {
        var secrets = new Secrets();
        foreach (var (name, value) in settings)
        {
            secrets.Add(value is not null && Secrets.IsSecret(name, value) ? value : null);
        }

        return secrets.Hide(error.Message).ReplaceLineEndings(" ");
    }
}
