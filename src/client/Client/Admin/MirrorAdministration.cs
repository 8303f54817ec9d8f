using System.Text;
using Milena.Model;
using Milena.Protocol;
using Milena.Wire;

namespace Milena.Client;

/// <summary>
/// Manages mirrors, which replicate topics from another cluster. Clusters other than Milena fail these calls with
/// <see cref="ErrorCode.UnsupportedVersion"/>.
/// </summary>
public static class MirrorAdministration
{
    private const string MirrorsUnsupportedMessage = "This cluster has no mirrors: it is not Milena.";

    /// <summary>How long the other brokers are waited for, once one has responded.</summary>
    private static readonly TimeSpan StragglerTimeout = TimeSpan.FromSeconds(3);

    extension(AdminClient admin)
    {
        /// <summary>Merges all brokers' reports on mirrors. Brokers that do not respond are left out.</summary>
        /// <param name="name">Null for all mirrors.</param>
        /// <exception cref="ClientException">There is no such mirror, or no broker responds.</exception>
        public async Task<IReadOnlyList<MirrorDescription>> DescribeMirrorsAsync(
            string? name = null, CancellationToken cancellation = default)
        {
            using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
            var brokers = await admin.Calls.ListBrokersAsync(cancellation).ConfigureAwait(false);
            var requests = brokers.Select(broker => DescribeMirrorsAtBrokerAsync(admin, broker, name, timeout))
                .ToList();
            await ((Task)Task.WhenAll(requests)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            cancellation.ThrowIfCancellationRequested();

            var succeeded = requests.FindAll(task => task.IsCompletedSuccessfully);
            if (succeeded.Count == 0)
            {
                // Throws the error of the first request.
                await Task.WhenAll(requests).ConfigureAwait(false);
            }

            var responses = await Task.WhenAll(succeeded).ConfigureAwait(false);
            var newestFirst = responses.OrderByDescending(response => response.MetadataOffset).ToList();
            var reports = newestFirst.SelectMany(response => response.Mirrors).ToLookup(mirror => mirror.Name);

            // The broker with the newest metadata decides which mirrors exist.
            var existingMirrors = newestFirst.FirstOrDefault()?.Mirrors ?? [];
            var descriptions = existingMirrors
                .OrderBy(mirror => mirror.Name, StringComparer.Ordinal)
                .Select(mirror => MergeBrokerReports([.. reports[mirror.Name]]))
                .ToList();
            if (descriptions.Count == 0 && name is not null)
            {
                throw new ClientException(ErrorCode.ResourceNotFound, $"There is no mirror '{name}'.");
            }

            return descriptions;
        }

        /// <summary>
        /// Starts a mirror, after a broker has tested the connection to its source. Its topics are created a moment
        /// later.
        /// </summary>
        /// <param name="settings">See <see cref="MirrorSettings"/>.</param>
        /// <returns>The source topics that currently match the settings.</returns>
        public Task<IReadOnlyList<string>> StartMirrorAsync(
            string name,
            IReadOnlyDictionary<string, string> settings,
            bool validateOnly = false,
            CancellationToken cancellation = default) =>
            AlterMirrorAsync(
                admin, "start", MirrorAction.Start, name, topics: null, validateOnly, request => request.Settings =
                    [.. settings.Select(setting => CreateSetting(setting.Key, setting.Value))], cancellation);

        /// <summary>
        /// Changes settings of a mirror. A null value removes a setting. Topics that are mirrored already stay so.
        /// </summary>
        public Task ChangeMirrorAsync(
            string name,
            IReadOnlyDictionary<string, string?> settings,
            bool validateOnly = false,
            CancellationToken cancellation = default) =>
            AlterMirrorAsync(
                admin, "change", MirrorAction.Change, name, topics: null, validateOnly, request => request.Settings =
                    [.. settings.Select(setting => CreateSetting(setting.Key, setting.Value))], cancellation);

        /// <summary>Stops copying until <see cref="ResumeMirrorAsync"/>.</summary>
        /// <param name="topics">Null for the whole mirror.</param>
        public Task PauseMirrorAsync(
            string name, IEnumerable<string>? topics = null, CancellationToken cancellation = default) =>
            AlterMirrorAsync(
                admin, "pause", MirrorAction.Pause, name, topics, validateOnly: false, configureRequest: null,
                cancellation);

        /// <summary>Ends a pause. A named topic that was deleted in this cluster is mirrored again.</summary>
        /// <param name="topics">Null for the whole mirror.</param>
        public Task ResumeMirrorAsync(
            string name, IEnumerable<string>? topics = null, CancellationToken cancellation = default) =>
            AlterMirrorAsync(
                admin, "resume", MirrorAction.Resume, name, topics, validateOnly: false, configureRequest: null,
                cancellation);

        /// <summary>Removes a mirror. Topics that were cut over remain, and can no longer fail back.</summary>
        /// <param name="deleteTopics">
        /// Whether to delete the topics that were not cut over. If false, the call fails if there are such topics.
        /// </param>
        /// <returns>The deleted topics.</returns>
        public Task<IReadOnlyList<string>> StopMirrorAsync(
            string name,
            bool deleteTopics = false,
            bool validateOnly = false,
            CancellationToken cancellation = default) =>
            AlterMirrorAsync(
                admin, "stop", MirrorAction.Stop, name, topics: null, validateOnly,
                request => request.IsFinal = deleteTopics, cancellation);

        /// <summary>
        /// Starts a cutover of several topics together. On success they become writable (switched). Otherwise they keep
        /// following the source, and <see cref="MirrorTopic.Note"/> gives the reason.
        /// </summary>
        /// <param name="now">Forces the cutover with the records copied so far, without contacting the source.</param>
        /// <param name="patience">How long the cluster waits for the last records.</param>
        public Task BeginMirrorSwitchAsync(
            string name, IEnumerable<string> topics, bool now, TimeSpan patience, bool validateOnly = false,
            CancellationToken cancellation = default)
        {
            return AlterMirrorAsync(
                admin, "cut over topics of", MirrorAction.Switch, name, topics, validateOnly, Configure, cancellation);

            void Configure(AlterMirrorRequest request)
            {
                request.IsFinal = now;
                request.PatienceMs = (int)Math.Min(patience.TotalMilliseconds, int.MaxValue);
            }
        }

        /// <summary>Starts a forced cutover, after which the cluster starts the copied services.</summary>
        internal Task BeginMirrorFailoverAsync(
            string name, IEnumerable<string> topics, Guid requestId, CancellationToken cancellation)
        {
            return AlterMirrorAsync(
                admin, "fail over", MirrorAction.Switch, name, topics, validateOnly: false, Configure, cancellation);

            void Configure(AlterMirrorRequest request)
            {
                request.IsFinal = true;
                request.Settings = [new() { Name = FailoverMarks.Request, Value = requestId.ToString("N") }];
            }
        }

        /// <summary>Starts a failback: new records of switched topics are copied back to the source.</summary>
        /// <param name="finish">
        /// Also makes the topics read-only, and hands them back to the source once it has all records.
        /// </param>
        public Task ReturnMirrorTopicsAsync(
            string name,
            IEnumerable<string> topics,
            bool finish = false,
            bool validateOnly = false,
            CancellationToken cancellation = default) =>
            AlterMirrorAsync(
                admin, "return topics of", MirrorAction.Return, name, topics, validateOnly,
                request => request.IsFinal = finish, cancellation);

        /// <summary>Begins a failback that first saves and removes the records that only the source has.</summary>
        internal Task BeginSetAsideAsync(string name, IEnumerable<string> topics, CancellationToken cancellation) =>
            AlterMirrorAsync(
                admin, "return topics of", MirrorAction.SetAside, name, topics, validateOnly: false,
                configureRequest: null, cancellation);

        /// <summary>Has a mirror's source truncate partitions. Their leaders do so later, and may decline.</summary>
        internal Task TruncateForMirrorAsync(
            string name,
            TopicDescription topic,
            IReadOnlyDictionary<int, PartitionTruncation> truncations,
            bool validateOnly,
            CancellationToken cancellation)
        {
            var values = truncations.Select(
                pair => new AlterMirrorRequest.NamedValue { Name = $"{pair.Key}", Value = pair.Value.ToString() });
            return AlterMirrorAsync(
                admin, "truncate a topic for", MirrorAction.Truncate, name, topics: null, validateOnly,
                request => request.Topics = [new() { Name = topic.Name, TopicId = topic.Id, Values = [.. values] }],
                cancellation);
        }
    }

    private static AlterMirrorRequest.Setting CreateSetting(string name, string? value)
    {
        if (Encoding.UTF8.GetByteCount(value ?? "") > short.MaxValue)
        {
            throw new ClientException(
                ErrorCode.InvalidConfig,
                $"{name} is longer than {short.MaxValue} bytes. Shorten a list with patterns such as 'orders.*', or divide it among mirrors.");
        }

        return new() { Name = name, Value = value };
    }

    private static async Task<IReadOnlyList<string>> AlterMirrorAsync(
        AdminClient admin,
        string verb,
        MirrorAction action,
        string name,
        IEnumerable<string>? topics,
        bool validateOnly,
        Action<AlterMirrorRequest>? configureRequest,
        CancellationToken cancellation)
    {
        List<AlterMirrorRequest.AlteredTopic> alteredTopics =
            [.. (topics ?? []).Select(topic => new AlterMirrorRequest.AlteredTopic { Name = topic })];
        var results = await admin.Calls.ForEachAsync<string, IReadOnlyList<string>>(
            $"{verb} the mirror",
            [name],
            admin.Calls.Routes.Controller,
            async request =>
            {
                if (request.VersionOf(ApiKey.AlterMirror) < 0)
                {
                    request.CheckTopLevelSuccess(ErrorCode.UnsupportedVersion, MirrorsUnsupportedMessage);
                    return;
                }

                var message = new AlterMirrorRequest
                {
                    TimeoutMs = request.TimeoutMs,
                    Mirror = name,
                    Action = (sbyte)action,
                    ValidateOnly = validateOnly,
                    Topics = alteredTopics,
                };
                configureRequest?.Invoke(message);
                var response = await request.RequestAsync(message).ConfigureAwait(false);
                request.SetResult(name, response.ErrorCode, response.ErrorMessage, response.Topics);
            },
            cancellation,
            changes: !validateOnly).ConfigureAwait(false);
        return results[name];
    }

    private static async Task<DescribeMirrorsResponse> DescribeMirrorsAtBrokerAsync(
        AdminClient admin, int broker, string? name, CancellationTokenSource timeout)
    {
        var response = await admin.Calls.ExecuteSingleAsync<DescribeMirrorsResponse>(
            "describe mirrors",
            async (pending, cancellation) =>
            {
                var route = admin.Calls.Routes.Broker<string>(_ => broker);
                var batches = await route(pending, cancellation).ConfigureAwait(false);

                // The admin connection may be blocked by a request that waits for the controller or tests a source.
                return batches.Select(batch => batch with { Use = ConnectionUse.Calls });
            },
            async request =>
            {
                if (request.VersionOf(ApiKey.DescribeMirrors) < 0)
                {
                    request.CheckTopLevelSuccess(ErrorCode.UnsupportedVersion, MirrorsUnsupportedMessage);
                    return;
                }

                var response =
                    await request.RequestAsync(new DescribeMirrorsRequest { Mirror = name }).ConfigureAwait(false);
                request.SetResult(key: "", response.ErrorCode, message: null, response);
            },
            timeout.Token).ConfigureAwait(false);
        timeout.CancelAfter(StragglerTimeout);
        return response;
    }

    /// <param name="reports">The brokers' reports on one mirror, newest metadata first.</param>
    private static MirrorDescription MergeBrokerReports(List<DescribeMirrorsResponse.DescribedMirror> reports)
    {
        var partitions = reports.SelectMany(report => report.Topics)
            .SelectMany(topic => topic.Partitions, (topic, partition) => (topic.TopicId, Partition: partition))
            .DistinctBy(entry => (entry.TopicId, entry.Partition.Index))
            .OrderBy(entry => entry.Partition.Index)
            .ToLookup(entry => entry.TopicId, entry => entry.Partition);
        var newest = reports[0];
        var settings = newest.Settings.ToDictionary(setting => setting.Name, setting => setting.Value);
        var topics = newest.Topics.ConvertAll(topic => ToMirrorTopic(topic, partitions[topic.TopicId]));

        // A round is one pass of the periodic synchronization. Only the node that runs the supervisor reports rounds.
        var reportedRounds = reports.Find(report => report.Rounds.Count > 0)?.Rounds ?? [];
        var rounds = reportedRounds.ConvertAll(round => new MirrorRound(
            round.Kind,
            ToDurationOrNull(round.AgeMs),
            round.Error,
            round.Notes.ConvertAll(note => new MirrorNote(note.Subject, note.Text, note.IsWarning))));
        return new MirrorDescription(newest.Name, settings, newest.SourceClusterId, newest.IsPaused, topics, rounds);
    }

    private static MirrorTopic ToMirrorTopic(
        DescribeMirrorsResponse.DescribedTopic topic,
        IEnumerable<DescribeMirrorsResponse.DescribedPartition> partitions) => new(
        topic.Name,
        topic.TopicId,
        topic.SourceTopicId,
        topic.PartitionCount,
        (MirrorState)topic.State,
        topic.Epoch,
        DateTimeOffset.FromUnixTimeMilliseconds(topic.SinceMs),
        topic.IsForced,
        topic.IsPaused,
        topic.Note,
        topic.SwitchOffsets,
        topic.Marks.ToDictionary(mark => mark.Name, mark => mark.Value),
        [.. partitions.Select(partition => ToMirrorPartition(partition, topic.Epoch))]);

    private static MirrorPartition ToMirrorPartition(
        DescribeMirrorsResponse.DescribedPartition partition, int topicEpoch)
    {
        long? sourceEndOffset = partition.SourceEndOffset < 0 ? null : partition.SourceEndOffset;
        return new MirrorPartition(
            partition.Index,
            sourceEndOffset,
            partition.EndOffset,
            partition.HasOpenTransaction,
            ToDurationOrNull(partition.HeardAgoMs),
            ToDurationOrNull(partition.CaughtUpAgoMs),
            partition.Error,
            IsSealed: partition.SealedEpoch == topicEpoch)
        {
            Notice = partition.Notice,
        };
    }

    private static TimeSpan? ToDurationOrNull(long ms) => ms < 0 ? null : TimeSpan.FromMilliseconds(ms);
}
