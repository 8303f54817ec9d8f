using System.Text;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Protocol;
using Milena.Settings;
using Milena.Wire;
using static Milena.Metadata.Controller.MirrorDecisions;

namespace Milena.Metadata.Controller;

/// <summary>
/// Handles the requests of a mirror's supervisor: adding topics and partitions, changing the state of topics, and
/// storing what must survive its restart.
/// </summary>
/// <remarks>
/// Two supervisors may briefly run at once. Each change of a topic therefore carries the topic id and epoch that the
/// supervisor last saw, and is rejected if they are stale.
/// </remarks>
internal static class MirrorSupervisorDecisions
{
    private const int MaxTextBytes = 32_000;

    public static Decision Decide(
        MetadataImage image, MirrorImage mirror, AlterMirrorRequest request, ControllerContext context)
    {
        if (request.SourceClusterId != mirror.SourceClusterId)
        {
            return Reject(ErrorCode.InconsistentClusterId, "The mirror has another source by now.");
        }

        // Reject oversized strings here, because a record that cannot be serialized would stop the controller.
        var texts = request.Topics.SelectMany(topic => topic.Values)
            .SelectMany(setting => new[] { setting.Name, setting.Value })
            .Concat(request.Connectors.Select(connector => connector.Name));
        if (texts.Any(text => Encoding.UTF8.GetByteCount(text ?? "") > MaxTextBytes))
        {
            return Reject(ErrorCode.InvalidRequest, $"A name or a value has more than {MaxTextBytes} bytes.");
        }

        if ((MirrorAction)request.Action == MirrorAction.AddTopics)
        {
            return AddMirroredTopics(image, mirror, request, context);
        }

        var topics = new List<(MirroredTopic Stored, AlterMirrorRequest.AlteredTopic Wanted)>();
        foreach (var wanted in request.Topics)
        {
            if (image.Mirrors.Find(wanted.TopicId) is not { } stored
                || stored.Mirror != mirror.Name
                || stored.Epoch != wanted.Epoch)
            {
                return Reject(ErrorCode.InvalidUpdateVersion, $"The state of '{wanted.Name}' has changed meanwhile.");
            }

            topics.Add((stored, wanted));
        }

        return (MirrorAction)request.Action switch
        {
            MirrorAction.AddPartitions => AddPartitions(image, request, context),
            MirrorAction.Move => ChangeTopicStates(image, topics, (MirrorState)request.State, context),
            MirrorAction.Halt => Accept(topics.SelectMany(topic => Halt(image, topic.Stored, topic.Wanted.Note)), []),
            MirrorAction.SetProgress => SetProgress(image, topics),
            MirrorAction.SetCopies => SetCopies(image, mirror, request),
            MirrorAction.SetOwnerProblem =>
                Accept(
                    MirrorRecords.Write(image, mirror with { OwnerProblem = ErrorText.Clip(request.OwnerProblem) }),
                    []),
            _ => Reject(ErrorCode.InvalidRequest, $"{request.Action} is no action on a mirror."),
        };
    }

    /// <summary>
    /// Creates topics and makes them mirrored ones in one atomic append, so that no client can write to them in
    /// between.
    /// </summary>
    private static Decision AddMirroredTopics(
        MetadataImage image, MirrorImage mirror, AlterMirrorRequest request, ControllerContext context)
    {
        if (request.Topics.Find(
            topic => mirror.Deleted.Contains(topic.Name) || !mirror.Settings.TakesTopic(topic.Name)) is { } unwanted)
        {
            return Reject(ErrorCode.InvalidRequest, $"The mirror no longer takes '{unwanted.Name}'.");
        }

        var reserved = request.Topics.Find(topic =>
            context.ServiceTopics.Contains(topic.Name)
            && StatefulFeatures.FindTopic(topic.Name) is not { MayBeMirrored: true });
        if (reserved is not null)
        {
            return Reject(
                ErrorCode.InvalidTopicException,
                $"A service of this cluster keeps its own state in '{reserved.Name}'.");
        }

        var creation = new CreateTopicsRequest
        {
            Topics = request.Topics.ConvertAll(topic => new CreateTopicsRequest.CreatableTopic
            {
                Name = topic.Name,
                NumPartitions = topic.Partitions,
                ReplicationFactor = -1,
                // Skip invalid settings. The supervisor later detects that they are missing, and reports them.
                Configs = [.. topic.Values.Where(
                    setting => TopicSettingRules.Check(setting.Name, setting.Value) is null)
                    .Select(
                        setting => new CreateTopicsRequest.CreatableTopicConfig
                        {
                            Name = setting.Name,
                            Value = setting.Value,
                        }),
                    new()
                    {
                        Name = TopicSettingRules.TargetReplicationFactor,
                        Value = $"{Math.Max(context.DefaultReplicationFactor, (int)topic.Replicas)}",
                    }],
            }),
        };
        var created = CreateTopicsDecision.Decide(image, creation, context);
        var results = ((CreateTopicsResponse)created.Response).Topics;
        if (results.Find(result => result.ErrorCode != ErrorCode.None) is { } rejected)
        {
            return Reject(rejected.ErrorCode, rejected.ErrorMessage ?? "");
        }

        var topics = results.Zip(request.Topics, (result, wanted) =>
            new MirroredTopic(
                result.TopicId, mirror.Name, wanted.TopicId, MirrorState.Following, Epoch: 0, IsForced: false,
                IsPaused: false)
            {
                Name = result.Name,
                Since = context.Time.GetUtcNow(),
                Progress = new() { SourceLeaderEpoch = wanted.Epoch },
            }).ToList();
        var firstEpochs = topics.ToDictionary(topic => topic.Id, MirrorIdentities.MinLeaderEpoch);
        foreach (var partition in created.Records.OfType<PartitionRecord>())
        {
            partition.LeaderEpoch = Math.Max(partition.LeaderEpoch, firstEpochs[partition.TopicId]);
        }

        return Accept(topics.SelectMany(topic => MirrorRecords.Write(image, topic)).Concat(created.Records), topics);
    }

    private static Decision AddPartitions(MetadataImage image, AlterMirrorRequest request, ControllerContext context)
    {
        var grown = CreatePartitionsDecision.Decide(
            image,
            new CreatePartitionsRequest
            {
                Topics = request.Topics.ConvertAll(
                    topic => new CreatePartitionsRequest.CreatePartitionsTopic
                    {
                        Name = topic.Name,
                        Count = topic.Partitions,
                        Assignments = null,
                    }),
            },
            context,
            isOfMirror: true);
        if (((CreatePartitionsResponse)grown.Response).Results.Find(result => result.ErrorCode != ErrorCode.None)
            is { } rejected)
        {
            return Reject(rejected.ErrorCode, rejected.ErrorMessage ?? "");
        }

        return Accept(grown.Records, []);
    }

    private static Decision ChangeTopicStates(
        MetadataImage image,
        List<(MirroredTopic Stored, AlterMirrorRequest.AlteredTopic Wanted)> topics,
        MirrorState to,
        ControllerContext context)
    {
        var records = new List<IMessage>();
        foreach (var (stored, wanted) in topics)
        {
            if (!IsLegalTransition(stored, to))
            {
                return Reject(
                    ErrorCode.InvalidRequest, $"The topic '{stored.Name}' cannot go from {stored.State} to {to}.");
            }

            var completesCutover = stored.State == MirrorState.Sealing && to == MirrorState.Switched;
            if (completesCutover && wanted.SwitchOffsets.Count != image.FindTopic(stored.Id)?.Partitions.Length)
            {
                return Reject(
                    ErrorCode.InvalidUpdateVersion, $"The topic '{stored.Name}' has got partitions meanwhile.");
            }

            var moved = TransitionTopic(stored, to, context) with
            {
                Note = ErrorText.Clip(wanted.Note),
                IsForced = stored.IsForced && to != MirrorState.Following,
                Progress = to == MirrorState.Following
                    ? stored.Progress.With(progress => progress.FailoverId = Guid.Empty)
                    : stored.Progress,
            };
            if (completesCutover && stored.IsForced)
            {
                records.Add(HistoryRecords.AddFork(image.TopicsById[stored.Id], moved.Since, wanted.SwitchOffsets));
            }

            if (completesCutover)
            {
                var now = moved.Since.ToUnixTimeMilliseconds();
                moved = moved with
                {
                    Progress = stored.Progress.With(progress => progress.SwitchedAtMs = now),
                    SwitchOffsets = [.. wanted.SwitchOffsets],
                };
            }

            records.AddRange(MirrorRecords.Write(image, moved));
            var endsFailback = stored.State == MirrorState.HandingBack && to == MirrorState.Following;
            if (completesCutover || endsFailback)
            {
                records.AddRange(MirrorIdentities.BeginFirstEpochs(image, stored));
            }
        }

        return Accept(records, topics.Select(topic => topic.Stored));
    }

    /// <remarks>
    /// A forced cutover cannot go back to Following: it has aborted transactions, so the log differs from the source's.
    /// </remarks>
    private static bool IsLegalTransition(MirroredTopic topic, MirrorState to) => (topic.State, to) switch
    {
        (MirrorState.CatchingUp, MirrorState.Following or MirrorState.Sealing) => true,
        (MirrorState.Sealing, MirrorState.Following) => !topic.IsForced,
        (MirrorState.Sealing, MirrorState.Switched) => true,
        (MirrorState.Returning or MirrorState.HandingBack, MirrorState.Switched or MirrorState.Returning) => true,
        (MirrorState.HandingBack, MirrorState.Following) => true,
        _ => false,
    };

    private static IEnumerable<IMessage> Halt(MetadataImage image, MirroredTopic topic, string? note) =>
        MirrorRecords.Write(image, topic with { Note = ErrorText.Clip(note), IsPausedItself = true });

    /// <summary>
    /// Several copiers change the progress of a topic within one epoch, so this is a compare-and-set.
    /// </summary>
    private static Decision SetProgress(
        MetadataImage image, List<(MirroredTopic Stored, AlterMirrorRequest.AlteredTopic Wanted)> topics)
    {
        var records = new List<IMessage>();
        foreach (var (stored, wanted) in topics)
        {
            if (!wanted.ExpectedProgress.Span.SequenceEqual(stored.Progress.Encode()))
            {
                return Reject(ErrorCode.InvalidUpdateVersion, $"The state of '{stored.Name}' has changed meanwhile.");
            }

            var changed = stored with { Progress = MirrorTopicProgress.Decode(wanted.Progress) };
            records.AddRange(MirrorRecords.Write(image, changed));
            if (changed.State is MirrorState.Following or MirrorState.CatchingUp)
            {
                records.AddRange(MirrorIdentities.RaiseLeaderEpochs(image, changed));
            }
        }

        return Accept(records, []);
    }

    private static Decision SetCopies(MetadataImage image, MirrorImage mirror, AlterMirrorRequest request)
    {
        var connectors = mirror.Connectors.SetItems(
            request.Connectors.Select(
                connector => KeyValuePair.Create(connector.Name, (CopiedConnectorState)connector.State)));
        var copies = request.Copies.Select(copy => new MirrorCopyRecord
        {
            Mirror = mirror.Name,
            Kind = copy.Kind,
            Key = copy.Key,
            Digest = copy.Digest,
            PendingDigest = copy.PendingDigest,
            Retention = copy.Retention,
        });
        return Accept(MirrorRecords.Write(image, mirror with { Connectors = connectors }).Concat(copies), []);
    }
}
