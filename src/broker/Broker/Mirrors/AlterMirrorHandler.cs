using Milena.Broker.Handlers;
using Milena.Metadata.Controller;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Network;
using Milena.Protocol;
using Milena.Security;
using Milena.Wire;

namespace Milena.Broker.Mirrors;

/// <summary>
/// Starts, changes, cuts over and stops a mirror, through the controller. New connection settings are first tested
/// against the source cluster.
/// </summary>
public sealed class AlterMirrorHandler(BrokerContext broker) : GuardedApiHandler<AlterMirrorRequest>(
    ApiKey.AlterMirror, new(0, 0), [new(Operation.Alter, ResourceType.Cluster)])
{
    private const int MaxTopicsInMessage = 10;

    /// <summary>The settings that can be changed while the source is unreachable.</summary>
    private static readonly string[] LocalSettings =
    [
        "topics", "topics.exclude", "groups", "groups.exclude", "access", "schemas.url", "connect.url",
        "sql.service.id", "max.bytes.per.second",
        "switch.quiet.ms", "groups.wait.ms", "groups.readers", "groups.writers", "back.without.forks", "source.standby",
    ];

    protected override async ValueTask<IResponseMessage?> HandleAsync(
        RequestContext context, AlterMirrorRequest request)
    {
        var action = (MirrorAction)request.Action;
        if (action is < MirrorAction.Start or > MirrorAction.Truncate)
        {
            return CreateErrorResponse(ErrorCode.InvalidRequest, $"{request.Action} is no action on a mirror.");
        }

        if (action == MirrorAction.Truncate && !MayDeleteRecords(context, request))
        {
            return CreateErrorResponse(ErrorCode.TopicAuthorizationFailed, "A truncation needs Delete on the topic.");
        }

        if (action is MirrorAction.Start or MirrorAction.Change)
        {
            SetOwner(context, request);
        }
        else if (NeedsNewOwner(action, request))
        {
            var takeover = new AlterMirrorRequest
            {
                Mirror = request.Mirror,
                Action = (sbyte)MirrorAction.Change,
                TimeoutMs = request.TimeoutMs,
            };
            SetOwner(context, takeover);
            if (await ForwardToControllerAsync(takeover) is { ErrorCode: not ErrorCode.None } failed)
            {
                return failed;
            }
        }

        if (!NeedsSourceCheck(action, request))
        {
            return await ForwardToControllerAsync(request);
        }

        // First let the controller validate everything that does not need the source cluster. Waiting for its response
        // also brings this broker's metadata up to date.
        var validateOnly = request.ValidateOnly;
        request.ValidateOnly = true;
        if (await ForwardToControllerAsync(request) is { ErrorCode: not ErrorCode.None } rejected)
        {
            return rejected;
        }

        if (broker.MirrorSupervisors is not { } supervisors)
        {
            return CreateErrorResponse(ErrorCode.UnsupportedVersion, "This broker runs no mirrors.");
        }

        var mirror = broker.Image.Mirrors.ByName.GetValueOrDefault(request.Mirror);
        var source = await supervisors.CheckAsync(MirrorDecisions.SettingsAfter(mirror, request));
        if (ValidateSource(source, mirror, action) is { } problem)
        {
            return CreateErrorResponse(ErrorCode.InvalidConfig, problem);
        }

        request.ValidateOnly = validateOnly;
        request.SourceClusterId = source.ClusterId;
        var response = await ForwardToControllerAsync(request);
        response.Topics = [.. source.Topics];
        return response;
    }

    protected override IResponseMessage Reject(AlterMirrorRequest request, short version, ErrorCode error) =>
        CreateErrorResponse(error, RequestAuthorization.Explain(error));

    private static AlterMirrorResponse CreateErrorResponse(ErrorCode error, string? reason) =>
        new() { ErrorCode = error, ErrorMessage = reason };

    private static bool MayDeleteRecords(RequestContext context, AlterMirrorRequest request) =>
        request.Topics.TrueForAll(
            topic => context.Check(Operation.Delete, Resource.Topic(topic.Name)) == ErrorCode.None);

    private static bool NeedsSourceCheck(MirrorAction action, AlterMirrorRequest request) => action switch
    {
        MirrorAction.Start => true,
        MirrorAction.Change => request.Settings.Exists(setting => !LocalSettings.Contains(setting.Name)),
        _ => false,
    };

    /// <summary>Names the request's user as the owner, in place of any from the client.</summary>
    private static void SetOwner(RequestContext context, AlterMirrorRequest request)
    {
        request.Owner = context.Authorizer is AllowAllAuthorizer
            ? null
            : new Requester(context.Connection.Principal, context.Connection.Host).ToString();
    }

    /// <summary>A user who resumes or moves a waiting mirror takes it over, so a failover stays one command.</summary>
    private bool NeedsNewOwner(MirrorAction action, AlterMirrorRequest request) =>
        action is MirrorAction.Resume or MirrorAction.Switch or MirrorAction.Return or MirrorAction.SetAside
        && !request.ValidateOnly
        && broker.Image.Mirrors.ByName.GetValueOrDefault(request.Mirror)?.OwnerProblem is not null;

    private string? ValidateSource(MirrorSource source, MirrorImage? mirror, MirrorAction action)
    {
        if (source.Problem is not null)
        {
            return source.Problem;
        }

        if (source.ClusterId == broker.ClusterId)
        {
            return "The source is this very cluster.";
        }

        if (mirror is not null && source.ClusterId != mirror.SourceClusterId)
        {
            return $"These settings lead to the cluster {source.ClusterId}, and the mirror follows {mirror.SourceClusterId}.";
        }

        return action == MirrorAction.Start ? FindTopicConflict(source, mirror) : null;
    }

    /// <summary>Reports the source's topics whose names are already in use in this cluster.</summary>
    private string? FindTopicConflict(MirrorSource source, MirrorImage? mirror)
    {
        var image = broker.Image;
        var conflicts = new List<string>();
        foreach (var name in source.Topics)
        {
            if (image.FindTopic(name) is not { } topic)
            {
                continue;
            }

            var mirrored = image.Mirrors.Find(topic.Id);
            if (mirrored is null)
            {
                conflicts.Add(name);
            }
            else if (mirror is null || mirrored.Mirror != mirror.Name)
            {
                return $"The topic {mirrored.Name} belongs to the mirror '{mirrored.Mirror}'. Leave it out with --exclude-topics, or change that mirror.";
            }
        }

        if (conflicts.Count == 0)
        {
            return null;
        }

        var names = string.Join(", ", conflicts.Take(MaxTopicsInMessage));
        var more = conflicts.Count > MaxTopicsInMessage ? $" and {conflicts.Count - MaxTopicsInMessage} more" : "";
        return $"This cluster has topics of the same names: {names}{more}. "
            + "Leave them out with --exclude-topics, or delete them here if their records are not needed.";
    }

    private async Task<AlterMirrorResponse> ForwardToControllerAsync(AlterMirrorRequest request)
    {
        var (response, error) = await ControllerCalls.RequestAsync(broker, request, request.TimeoutMs);
        if (response is not null)
        {
            return response;
        }

        if (error == ErrorCode.UnknownServerError)
        {
            return CreateErrorResponse(error, "The controller cannot decide on this. Its log has the reason.");
        }

        return CreateErrorResponse(error, reason: null);
    }
}
