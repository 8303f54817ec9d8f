using System.Text;
using Milena.Model;
using Milena.Protocol;
using Milena.Wire;

namespace Milena.Client;

/// <summary>Mirrors of other clusters. Only Milena has them: other clusters give <see cref="ErrorCode.UnsupportedVersion"/>.</summary>
public static class MirrorAdministration
{
    private const string NoMirrors = "This cluster has no mirrors: it is not Milena, or an earlier version of it.";

    /// <summary>How long the other brokers are waited for, once one has responded.</summary>
    private static readonly TimeSpan Stragglers = TimeSpan.FromSeconds(3);

    extension(AdminClient admin)
    {
        /// <summary>Asks all brokers about mirrors. What a silent broker would report is left out.</summary>
        /// <param name="name">Null for all mirrors.</param>
        /// <exception cref="ClientException">There is no such mirror, or no broker responds.</exception>
        public async Task<IReadOnlyList<MirrorDescription>> DescribeMirrorsAsync(string? name = null, CancellationToken cancellation = default)
        {
            using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
            var asked = (await admin.Calls.BrokersAsync(cancellation).ConfigureAwait(false))
                .Select(broker => RequestAsync(admin, broker, name, timeout)).ToList();
            await ((Task)Task.WhenAll(asked)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            cancellation.ThrowIfCancellationRequested();
            // Without any response, awaiting the calls throws the first one's error.
            var responses = (await Task.WhenAll(asked.FindAll(task => task.IsCompletedSuccessfully) is { Count: > 0 } some ? some : asked)
                .ConfigureAwait(false)).OrderByDescending(response => response.MetadataOffset).ToList();
            var reports = responses.SelectMany(response => response.Mirrors).ToLookup(mirror => mirror.Name);
            List<MirrorDescription> found =
            [
                .. responses.Take(1).SelectMany(newest => newest.Mirrors).OrderBy(mirror => mirror.Name, StringComparer.Ordinal)
                    .Select(mirror => Combine([.. reports[mirror.Name]])),
            ];
            if (found.Count <= 0 && name is not null)
            {
                throw new ClientException(ErrorCode.ResourceNotFound, $"There is no mirror '{name}'.");
            }

            return found;
        }

        /// <summary>Starts a mirror, after a broker has tried its source. Its topics are created a moment later.</summary>
        /// <param name="settings">See <see cref="MirrorSettings"/>.</param>
        /// <returns>The topics of the source that the settings choose now.</returns>
        public Task<IReadOnlyList<string>> StartMirrorAsync(
            string name, IReadOnlyDictionary<string, string> settings, bool validateOnly = false, CancellationToken cancellation = default) =>
            AlterAsync(admin, "start", MirrorAction.Start, name, null, validateOnly, request => request.Settings =
                [.. settings.Select(setting => SettingOf(setting.Key, setting.Value))], cancellation);

        /// <summary>Changes settings of a mirror. A null value removes a setting. Topics that are mirrored already stay so.</summary>
        public Task ChangeMirrorAsync(
            string name, IReadOnlyDictionary<string, string?> settings, bool validateOnly = false, CancellationToken cancellation = default) =>
            AlterAsync(admin, "change", MirrorAction.Change, name, null, validateOnly, request => request.Settings =
                [.. settings.Select(setting => SettingOf(setting.Key, setting.Value))], cancellation);

        /// <summary>Stops copying until <see cref="ResumeMirrorAsync"/>.</summary>
        /// <param name="topics">Null for the whole mirror.</param>
        public Task PauseMirrorAsync(string name, IEnumerable<string>? topics = null, CancellationToken cancellation = default) =>
            AlterAsync(admin, "pause", MirrorAction.Pause, name, topics, validateOnly: false, null, cancellation);

        /// <summary>Ends a pause. A named topic that was deleted in this cluster is mirrored again.</summary>
        /// <param name="topics">Null for the whole mirror.</param>
        public Task ResumeMirrorAsync(string name, IEnumerable<string>? topics = null, CancellationToken cancellation = default) =>
            AlterAsync(admin, "resume", MirrorAction.Resume, name, topics, validateOnly: false, null, cancellation);

        /// <summary>Removes a mirror. Its switched topics stay, without a way back.</summary>
        /// <param name="deleteTopics">Deletes the topics that are not switched. Without it, such topics make the call fail.</param>
        /// <returns>The deleted topics.</returns>
        public Task<IReadOnlyList<string>> StopMirrorAsync(
            string name, bool deleteTopics = false, bool validateOnly = false, CancellationToken cancellation = default) =>
            AlterAsync(admin, "stop", MirrorAction.Stop, name, null, validateOnly, request => request.IsFinal = deleteTopics, cancellation);

        /// <summary>Has the cluster switch some topics together. They end as switched, or as following with a note that says why.</summary>
        /// <param name="now">Switches with the records that are here, without asking the source.</param>
        /// <param name="patience">How long the cluster waits for the last records.</param>
        public Task BeginMirrorSwitchAsync(
            string name, IEnumerable<string> topics, bool now, TimeSpan patience, bool validateOnly = false,
            CancellationToken cancellation = default) =>
            AlterAsync(admin, "cut over topics of", MirrorAction.Switch, name, topics, validateOnly, request =>
                (request.IsFinal, request.PatienceMs) = (now, (int)Math.Min(patience.TotalMilliseconds, int.MaxValue)), cancellation);

        /// <summary>Has the new records of switched topics flow to the source.</summary>
        /// <param name="finish">Also makes the topics read-only, and the source's again once it has all records.</param>
        public Task ReturnMirrorTopicsAsync(
            string name, IEnumerable<string> topics, bool finish = false, bool validateOnly = false, CancellationToken cancellation = default) =>
            AlterAsync(admin, "return topics of", MirrorAction.Return, name, topics, validateOnly, request => request.IsFinal = finish, cancellation);
    }

    private static AlterMirrorRequest.Setting SettingOf(string name, string? value)
    {
        if (Encoding.UTF8.GetByteCount(value ?? "") > short.MaxValue)
        {
            throw new ClientException(
                ErrorCode.InvalidConfig,
                $"{name} is longer than {short.MaxValue} bytes. Shorten a list with patterns such as 'orders.*', or divide it among mirrors.");
        }

        return new() { Name = name, Value = value };
    }

    private static async Task<IReadOnlyList<string>> AlterAsync(
        AdminClient admin, string verb, MirrorAction action, string name, IEnumerable<string>? topics, bool validateOnly,
        Action<AlterMirrorRequest>? complete, CancellationToken cancellation)
    {
        List<AlterMirrorRequest.AlteredTopic> named = [.. (topics ?? []).Select(topic => new AlterMirrorRequest.AlteredTopic { Name = topic })];
        return (await admin.Calls.ForEachAsync<string, IReadOnlyList<string>>(
            $"{verb} the mirror",
            [name],
            admin.Calls.Routes.Controller,
            async request =>
            {
                if (request.VersionOf(ApiKey.AlterMirror) < 0)
                {
                    request.Accepts(ErrorCode.UnsupportedVersion, NoMirrors);
                    return;
                }

                var message = new AlterMirrorRequest
                {
                    TimeoutMs = request.TimeoutMs,
                    Mirror = name,
                    Action = (sbyte)action,
                    ValidateOnly = validateOnly,
                    Topics = named,
                };
                complete?.Invoke(message);
                var response = await request.RequestAsync(message).ConfigureAwait(false);
                request.Settle(name, response.ErrorCode, response.ErrorMessage, response.Topics);
            },
            cancellation,
            changes: !validateOnly).ConfigureAwait(false))[name];
    }

    private static async Task<DescribeMirrorsResponse> RequestAsync(AdminClient admin, int broker, string? name, CancellationTokenSource timeout)
    {
        var response = await admin.Calls.OnceAsync<DescribeMirrorsResponse>(
            "describe mirrors",
            // Not behind a request that waits for the controller, or for a source that is tried.
            async (open, cancellation) => (await admin.Calls.Routes.Broker<string>(_ => broker)(open, cancellation).ConfigureAwait(false))
                .Select(share => share with { Use = ConnectionUse.Calls }),
            async request =>
            {
                if (request.VersionOf(ApiKey.DescribeMirrors) < 0)
                {
                    request.Accepts(ErrorCode.UnsupportedVersion, NoMirrors);
                    return;
                }

                var response = await request.RequestAsync(new DescribeMirrorsRequest { Mirror = name }).ConfigureAwait(false);
                request.Settle("", response.ErrorCode, null, response);
            },
            timeout.Token).ConfigureAwait(false);
        timeout.CancelAfter(Stragglers);
        return response;
    }

    /// <param name="reports">Of one mirror, the one with the newest metadata first.</param>
    private static MirrorDescription Combine(List<DescribeMirrorsResponse.DescribedMirror> reports)
    {
        var partitions = reports.SelectMany(report => report.Topics)
            .SelectMany(topic => topic.Partitions, (topic, partition) => (topic.TopicId, Partition: partition))
            .DistinctBy(entry => (entry.TopicId, entry.Partition.Index))
            .OrderBy(entry => entry.Partition.Index)
            .ToLookup(entry => entry.TopicId, entry => entry.Partition);
        return new MirrorDescription(
            reports[0].Name,
            reports[0].Settings.ToDictionary(setting => setting.Name, setting => setting.Value),
            reports[0].SourceClusterId,
            reports[0].IsPaused,
            reports[0].Topics.ConvertAll(topic => new MirrorTopic(
                topic.Name, topic.TopicId, topic.SourceTopicId, topic.PartitionCount, (MirrorState)topic.State, topic.Epoch,
                DateTimeOffset.FromUnixTimeMilliseconds(topic.SinceMs), topic.IsForced, topic.IsPaused, topic.Note, topic.SwitchOffsets,
                topic.Marks.ToDictionary(mark => mark.Name, mark => mark.Value),
                [
                    .. partitions[topic.TopicId].Select(partition => new MirrorPartition(
                        partition.Index, partition.SourceEndOffset < 0
                            ? null
                            : partition.SourceEndOffset, partition.EndOffset, partition.HasOpenTransaction, Time(partition.HeardAgoMs),
                        Time(partition.CaughtUpAgoMs), partition.Error,
                        IsSealed: partition.SealedEpoch == topic.Epoch) { Notice = partition.Notice }),
                ])),
            (reports.Find(report => report.Rounds.Count > 0)?.Rounds ?? []).ConvertAll(round => new MirrorRound(
                round.Kind, Time(round.AgeMs), round.Error,
                round.Notes.ConvertAll(note => new MirrorNote(note.Subject, note.Text, note.IsWarning)))));
    }

    private static TimeSpan? Time(long ms) => ms < 0 ? null : TimeSpan.FromMilliseconds(ms);
}
