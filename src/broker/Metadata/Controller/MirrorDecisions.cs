using Milena.Metadata.Image;
using Milena.Model;
using Milena.Protocol;
using Milena.Wire;
using Milena.Wire.Migrations;

namespace Milena.Metadata.Controller;

/// <summary>
/// Handles an operator's mirror requests: start, change, pause, cutover (Switch), failback (Return) and stop. A request
/// changes either all of its topics or none.
/// </summary>
public static class MirrorDecisions
{
    private const int MaxMirrors = 100;
    private const int MaxSettings = 200;
    private const int MaxNameLength = 100;

    public static Decision Decide(MetadataImage image, AlterMirrorRequest request, ControllerContext context)
    {
        AlterMirrorTexts.ReadTexts(request);
        if ((MirrorAction)request.Action == MirrorAction.Truncate)
        {
            // The mirror is another cluster's.
            return TruncationDecision.Decide(image, request);
        }

        var mirror = image.Mirrors.ByName.GetValueOrDefault(request.Mirror);
        var decision = (MirrorAction)request.Action switch
        {
            MirrorAction.Start => StartMirror(image, mirror, request),
            _ when mirror is null => Reject(ErrorCode.ResourceNotFound, $"There is no mirror '{request.Mirror}'."),
            MirrorAction.Change => ChangeMirror(image, mirror, request),
            MirrorAction.Stop => StopMirror(image, mirror, deleteTopics: request.IsFinal),
            MirrorAction.Pause or MirrorAction.Resume or MirrorAction.Switch or MirrorAction.Return
                or MirrorAction.SetAside => DecideTopicAction(image, mirror, request, context),
            _ => MirrorSupervisorDecisions.Decide(image, mirror, request, context),
        };
        if (request.ValidateOnly || decision.Records.Count == 0)
        {
            return decision with { Records = [] };
        }

        // Reserve the cluster's id range in the same atomic append. Otherwise a broker could see a new mirror or a
        // cutover while it still allocates producer ids from the default range.
        return decision with
        {
            Records = [.. MirrorIdentities.ReserveSlot(image, [request.SourceClusterId], context), .. decision.Records],
        };
    }

    /// <summary>The settings that a start or a change would give a mirror.</summary>
    public static MirrorSettings SettingsAfter(MirrorImage? mirror, AlterMirrorRequest request) =>
        (mirror?.Settings ?? new MirrorSettings(new Dictionary<string, string>()))
            .With(request.Settings.Select(setting => KeyValuePair.Create(setting.Name, setting.Value)));

    /// <summary>
    /// Returns the mirror records to append when topics are deleted. Each mirror remembers the deleted names, so that
    /// it does not create the topics again.
    /// </summary>
    internal static IEnumerable<IMessage> ForgetDeletedTopics(MetadataImage image, IEnumerable<Guid> deleted)
    {
        var records = new List<IMessage>();
        var mirroredTopics = deleted.Select(image.Mirrors.Find).OfType<MirroredTopic>();
        foreach (var topics in mirroredTopics.GroupBy(topic => topic.Mirror))
        {
            var mirror = image.Mirrors.ByName[topics.Key];
            var deletedNames = mirror.Deleted.Union(topics.Select(topic => topic.Name));
            records.AddRange(MirrorRecords.Write(image, mirror with { Deleted = deletedNames }));
        }

        return records;
    }

    internal static Decision Reject(ErrorCode error, string reason) =>
        Decision.Reject(new AlterMirrorResponse { ErrorCode = error, ErrorMessage = ErrorText.Clip(reason) });

    internal static Decision Accept(IEnumerable<IMessage> records, IEnumerable<MirroredTopic> topics) =>
        new([.. records], new AlterMirrorResponse { Topics = [.. topics.Select(topic => topic.Name)] });

    internal static MirroredTopic TransitionTopic(MirroredTopic topic, MirrorState state, ControllerContext context) =>
        topic with { State = state, Epoch = topic.Epoch + 1, Since = context.Time.GetUtcNow(), Note = null };

    private static Decision StartMirror(MetadataImage image, MirrorImage? existing, AlterMirrorRequest request)
    {
        var settings = SettingsAfter(mirror: null, request);
        if (existing is not null)
        {
            // The same request again: its first response may have been lost.
            if (existing.Settings.Equals(settings))
            {
                return Accept(records: [], topics: []);
            }

            return Reject(
                ErrorCode.DuplicateResource,
                $"It exists with other settings. To change them: milena mirror change {existing.Name}");
        }

        if (request.Mirror.Length > MaxNameLength || !TopicNames.IsValid(request.Mirror))
        {
            return Reject(
                ErrorCode.InvalidRequest,
                $"A mirror's name has 1 to {MaxNameLength} letters, digits, '.', '_' and '-'.");
        }

        if (image.Mirrors.ByName.Count >= MaxMirrors)
        {
            return Reject(ErrorCode.PolicyViolation, $"A cluster may have {MaxMirrors} mirrors.");
        }

        var mirror = new MirrorImage(request.Mirror, settings, request.SourceClusterId, IsPaused: false);
        return ValidateAndStoreMirror(image, mirror with { Owner = request.Owner });
    }

    private static Decision ChangeMirror(MetadataImage image, MirrorImage mirror, AlterMirrorRequest request)
    {
        var settings = SettingsAfter(mirror, request);
        if (MirrorCredentials.FindExposure(mirror.Settings, settings, request) is { } problem)
        {
            return Reject(ErrorCode.InvalidConfig, problem);
        }

        // The broker has just authorized the user who makes the change, and who now owns the mirror.
        var owned = request.Owner is null ? mirror : mirror with { Owner = request.Owner, OwnerProblem = null };
        return ValidateAndStoreMirror(image, owned with { Settings = settings });
    }

    private static Decision ValidateAndStoreMirror(MetadataImage image, MirrorImage mirror)
    {
        var settings = mirror.Settings.All;
        if (settings.Count > MaxSettings || settings.Keys.Any(name => name.Length is 0 or > TopicNames.MaxLength))
        {
            return Reject(
                ErrorCode.InvalidConfig,
                $"A mirror may have {MaxSettings} settings, with names of 1 to {TopicNames.MaxLength} characters.");
        }

        if (mirror.Settings.Check() is { } problem)
        {
            return Reject(ErrorCode.InvalidConfig, problem);
        }

        return Accept(MirrorRecords.Write(image, mirror), []);
    }

    private static Decision StopMirror(MetadataImage image, MirrorImage mirror, bool deleteTopics)
    {
        var topics = image.Mirrors.TopicsOf(mirror.Name).ToList();
        if (topics.Find(topic => topic.State is not (MirrorState.Following or MirrorState.Switched)) is { } busy)
        {
            return Reject(
                ErrorCode.InvalidRequest,
                busy.State is MirrorState.Returning or MirrorState.HandingBack
                    ? $"Records of '{busy.Name}' flow to the source. End that first: milena mirror switch {mirror.Name} {busy.Name} --now"
                    : $"A cutover of '{busy.Name}' is under way. Wait for its end.");
        }

        var following = topics.FindAll(topic => topic.State == MirrorState.Following);
        if (following.Count > 0 && !deleteTopics)
        {
            return Reject(
                ErrorCode.InvalidRequest,
                $"{DescribeTopicsAsSubject(following)} not cut over. To keep such topics: milena mirror switch {mirror.Name} --all. "
                + "To delete them here, add --delete-topics.");
        }

        var deleted = following.Select(topic => image.FindTopic(topic.Id)).OfType<TopicImage>().ToList();
        return Accept(
            [
                .. deleted.Select(topic => new RemoveTopicRecord { TopicId = topic.Id }),
                .. DeletedTopicEpochs.Remember(image, deleted),
                new RemoveMirrorRecord { Name = mirror.Name },
            ],
            following);
    }

    private static Decision DecideTopicAction(
        MetadataImage image, MirrorImage mirror, AlterMirrorRequest request, ControllerContext context)
    {
        var action = (MirrorAction)request.Action;
        var topicsByName = image.Mirrors.TopicsOf(mirror.Name).ToDictionary(topic => topic.Name);
        var names = request.Topics.Select(topic => topic.Name).Distinct().ToList();
        bool IsResumingDeletedTopic(string name) => action == MirrorAction.Resume && mirror.Deleted.Contains(name);
        if (names.Find(name => !topicsByName.ContainsKey(name) && !IsResumingDeletedTopic(name)) is { } unknown)
        {
            return Reject(
                ErrorCode.ResourceNotFound,
                $"It has no topic '{unknown}'. To see its topics: milena mirror status {mirror.Name}");
        }

        var topics = names.Where(topicsByName.ContainsKey).Select(name => topicsByName[name]).ToList();
        return action switch
        {
            MirrorAction.Switch => StartCutover(image, topics, request, context),
            MirrorAction.Return or MirrorAction.SetAside => AdvanceFailback(image, topics, request, context),
            // Pause or Resume without topic names applies to the whole mirror.
            _ when names.Count == 0 =>
                Accept(MirrorRecords.Write(image, mirror with { IsPaused = action == MirrorAction.Pause }), []),
            MirrorAction.Pause => Accept(
                topics.SelectMany(topic => MirrorRecords.Write(image, topic with { IsPausedItself = true })), topics),
            // The remaining cases resume individual topics.
            _ when mirror.IsPaused => Reject(
                ErrorCode.InvalidRequest, $"All of it is paused. Resume it first: milena mirror resume {mirror.Name}"),
            _ => Accept(
                topics.Where(topic => topic.IsPaused)
                    .SelectMany(topic => MirrorRecords.Write(image, topic with { Note = null, IsPausedItself = false }))
                    .Concat(MirrorRecords.Write(image, mirror with { Deleted = mirror.Deleted.Except(names) })),
                topics),
        };
    }

    private static Decision StartCutover(
        MetadataImage image, List<MirroredTopic> topics, AlterMirrorRequest request, ControllerContext context)
    {
        var isForced = request.IsFinal;
        var states = topics.ToLookup(topic => topic.State);
        List<MirroredTopic> inCutover = [.. states[MirrorState.CatchingUp], .. states[MirrorState.Sealing]];
        List<MirroredTopic> following = [.. states[MirrorState.Following]];
        List<MirroredTopic> inFailback = [.. states[MirrorState.Returning], .. states[MirrorState.HandingBack]];

        // The topics of a mirror that waits for an owner count as paused, until the real request has taken it over.
        var awaitsTakeover = request.ValidateOnly && image.Mirrors.ByName[request.Mirror].OwnerProblem is not null;
        List<MirroredTopic> paused = awaitsTakeover ? [] : following.FindAll(topic => topic.IsPaused);
        if (!isForced && FindCutoverObstacle(following, paused, inCutover, inFailback) is { } error)
        {
            return Reject(ErrorCode.InvalidRequest, error);
        }

        var id = context.NewId();
        var switching = following.Concat(inCutover.Where(topic => isForced && !topic.IsForced)).Select(topic =>
            TransitionTopic(topic, isForced ? MirrorState.Sealing : MirrorState.CatchingUp, context) with
            {
                IsForced = isForced,
                Progress = topic.Progress.With(progress =>
                {
                    progress.CutoverId = id;
                    progress.CutoverTimeoutMs = Math.Max(0, request.PatienceMs);
                }),
            });
        var abortedFailbacks = inFailback.Select(topic => TransitionTopic(topic, MirrorState.Switched, context));
        var changed = switching.Concat(abortedFailbacks);
        if (isForced && request.FailoverId != Guid.Empty)
        {
            changed = changed.UnionBy(topics, topic => topic.Id).Select(topic =>
                topic with { Progress = topic.Progress.With(progress => progress.FailoverId = request.FailoverId) });
        }

        return Accept(changed.SelectMany(topic => MirrorRecords.Write(image, topic)), topics);
    }

    /// <returns>Why only a forced cutover can start now; null if a clean one can.</returns>
    private static string? FindCutoverObstacle(
        List<MirroredTopic> following,
        List<MirroredTopic> paused,
        List<MirroredTopic> inCutover,
        List<MirroredTopic> inFailback)
    {
        if (inFailback.Count > 0)
        {
            return $"{DescribeTopicsAsSubject(inFailback)} in failback. To end that, even if the source lacks records, add --now.";
        }

        if (paused.Count > 0)
        {
            return $"{DescribeTopicsAsSubject(paused)} paused, and cannot get the last records.";
        }

        if (inCutover.Count > 0 && following.Count > 0)
        {
            return $"{DescribeTopicsAsSubject(inCutover)} in another cutover. Wait for its end.";
        }

        return null;
    }

    private static Decision AdvanceFailback(
        MetadataImage image, List<MirroredTopic> topics, AlterMirrorRequest request, ControllerContext context)
    {
        if (topics.FindAll(topic => topic.State < MirrorState.Switched) is { Count: > 0 } notCutOver)
        {
            return Reject(
                ErrorCode.InvalidRequest,
                $"{DescribeTopicsAsSubject(notCutOver)} not cut over, and still the source's.");
        }

        if ((MirrorAction)request.Action == MirrorAction.SetAside)
        {
            return Accept(
                topics.SelectMany(topic => MirrorRecords.Write(image, PermitSetAside(topic, context))), topics);
        }

        var state = request.IsFinal ? MirrorState.HandingBack : MirrorState.Returning;
        return Accept(
            topics.Where(topic => topic.State != state)
                .SelectMany(topic => MirrorRecords.Write(image, TransitionTopic(topic, state, context))),
            topics);
    }

    private static MirroredTopic PermitSetAside(MirroredTopic topic, ControllerContext context)
    {
        var returning = TransitionTopic(topic, MirrorState.Returning, context);
        return returning with { Progress = topic.Progress.With(progress => progress.SetAsideEpoch = returning.Epoch) };
    }

    private static string DescribeTopicsAsSubject(List<MirroredTopic> topics) =>
        topics.Count == 1
            ? $"The topic '{topics[0].Name}' is"
            : $"'{topics[0].Name}' and {topics.Count - 1} more of the topics are";
}
