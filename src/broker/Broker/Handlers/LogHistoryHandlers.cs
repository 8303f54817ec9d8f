using Milena.Metadata.Image;
using Milena.Metadata.Releases;
using Milena.Model;
using Milena.Network;
using Milena.Protocol;
using Milena.Security;

namespace Milena.Broker.Handlers;

/// <summary>A Milena-specific API that tells which log each topic holds, and where that log has forked.</summary>
public sealed class DescribeLogHistoriesHandler(BrokerContext broker) : ApiHandler<DescribeLogHistoriesRequest>(
    ApiKey.DescribeLogHistories, new(0, 0), [new(Operation.Describe, ResourceType.Topic)])
{
    protected override ValueTask<IResponseMessage?> HandleAsync(
        RequestContext context, DescribeLogHistoriesRequest request)
    {
        var image = broker.Image;

        // A history can be large, so a request must not multiply it.
        var topics = request.Topics.Distinct().Select(name => DescribeTopic(context, image, name));
        return ResponseTo(new DescribeLogHistoriesResponse { Topics = [.. topics] });
    }

    private static DescribeLogHistoriesResponse.DescribedHistory DescribeTopic(
        RequestContext context, MetadataImage image, string name)
    {
        if (!context.Allows(Operation.Describe, Resource.Topic(name)))
        {
            return new() { Name = name, ErrorCode = ErrorCode.TopicAuthorizationFailed };
        }

        if (image.FindTopic(name)?.History is not { } history)
        {
            var error = TopicNames.IsValid(name) ? ErrorCode.UnknownTopicOrPartition : ErrorCode.InvalidTopicException;
            return new() { Name = name, ErrorCode = error };
        }

        var forks = history.Forks.All.Select(
            fork => new DescribeLogHistoriesResponse.Fork { Id = fork.Id, StartOffsets = [.. fork.StartOffsets] });
        return new() { Name = name, TopicId = history.TopicId, LogId = history.LogId, Forks = [.. forks] };
    }
}

/// <summary>A Milena-specific API that adds forks to a topic's history, through the controller.</summary>
public sealed class AddForksHandler(BrokerContext broker) : ApiHandler<AddForksRequest>(
    ApiKey.AddForks, new(0, 0), [new(Operation.AlterConfigs, ResourceType.Topic)])
{
    protected override async ValueTask<IResponseMessage?> HandleAsync(RequestContext context, AddForksRequest request)
    {
        var rejection = context.Check(Operation.AlterConfigs, Resource.Topic(request.Topic));
        if (rejection != ErrorCode.None)
        {
            return new AddForksResponse { ErrorCode = rejection, ErrorMessage = RequestAuthorization.Explain(rejection) };
        }

        // The controller may run 0.5.0. The client then uses the topic setting.
        if (ReleaseFeatures.GetClusterLevel(broker.Image) < ReleaseLevels.Release06)
        {
            return new AddForksResponse { ErrorCode = ErrorCode.UnsupportedVersion };
        }

        var (response, error) = await ControllerCalls.RequestAsync(broker, request, timeoutMs: 0);
        return response ?? new AddForksResponse { ErrorCode = error };
    }
}
