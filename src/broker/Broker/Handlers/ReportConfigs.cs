using Milena.Metadata.Configs;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Network;
using Milena.Protocol;
using Milena.Security;
using Milena.Settings;

namespace Milena.Broker.Handlers;

/// <summary>
/// Adds the <see cref="NodeReports"/> and the <see cref="AccessReports"/> to a DescribeConfigs response, as read-only
/// broker settings, if the client has requested them by name.
/// </summary>
internal static class ReportConfigs
{
    public static async ValueTask AddAsync(
        BrokerContext broker, RequestContext context, DescribeConfigsRequest request, DescribeConfigsResponse response)
    {
        // Reports are expensive, so only the first resource that names this broker gets them.
        var (resource, result) = request.Resources.Zip(response.Results)
            .FirstOrDefault(pair => IsSingleBroker(pair.First) && pair.Second.ErrorCode == ErrorCode.None);
        var names = resource?.ConfigurationKeys?.FindAll(IsReportName) ?? [];
        if (names.Count == 0)
        {
            return;
        }

        // Describe on the cluster suffices, because that permission already reveals comparable data: connector failures
        // through the REST API, and the ACLs of users and groups through DescribeAcls.
        var needsPermission = names.Exists(name => name != NodeReports.Services);
        if (needsPermission && context.Check(Operation.Describe, Resource.Cluster) != ErrorCode.None)
        {
            return;
        }

        foreach (var (name, text) in AccessReports.Write(broker, context.Authorizer!, names))
        {
            result.Configs.AddRange(SplitIntoSettings(name, text));
        }

        if (broker.Report is not { } report)
        {
            return;
        }

        foreach (var name in NodeReports.All.Intersect(names))
        {
            result.Configs.AddRange(SplitIntoSettings(name, await report(name)));
        }
    }

    private static bool IsSingleBroker(DescribeConfigsRequest.DescribeConfigsResource resource) =>
        resource is { ResourceType: (sbyte)ConfigResourceType.Broker, ResourceName.Length: > 0 };

    private static bool IsReportName(string name) => name.StartsWith("milena.report.", StringComparison.Ordinal);

    private static IEnumerable<DescribeConfigsResponse.DescribeConfigsResourceResult> SplitIntoSettings(
        string name, string text) =>
        NodeReports.Split(name, text).Select(piece => new DescribeConfigsResponse.DescribeConfigsResourceResult
        {
            Name = piece.Name,
            Value = piece.Value,
            ReadOnly = true,
            ConfigSource = (sbyte)ConfigSource.Default,
            ConfigType = (sbyte)SettingType.String,
        });
}
