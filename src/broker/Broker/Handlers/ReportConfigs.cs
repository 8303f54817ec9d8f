using Milena.Metadata.Configs;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Network;
using Milena.Protocol;
using Milena.Security;
using Milena.Security.Rules;
using Milena.Settings;

namespace Milena.Broker.Handlers;

/// <summary>
/// Adds the <see cref="NodeReports"/> and the <see cref="GroupsReport"/> to a DescribeConfigs response, as read-only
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
        var names = GetReportNames(broker, resource?.ConfigurationKeys ?? []);

        // Describe on the cluster suffices, because that permission already reveals comparable data: connector failures
        // through the REST API, and the ACLs of user groups through DescribeAcls.
        if (names.Count == 0
            || broker.Report is not { } report
            || context.Check(Operation.Describe, Resource.Cluster) != ErrorCode.None)
        {
            return;
        }

        foreach (var name in names)
        {
            string text;
            if (GroupsReport.UserOf(name) is { } user)
            {
                text = new GroupsReport(broker.UserGroups!.Of(user)).ToString();
            }
            else
            {
                text = await report(name);
            }

            var pieces = NodeReports.Split(name, text);
            result.Configs.AddRange(pieces.Select(piece => new DescribeConfigsResponse.DescribeConfigsResourceResult
            {
                Name = piece.Name,
                Value = piece.Value,
                ReadOnly = true,
                ConfigSource = (sbyte)ConfigSource.Default,
                ConfigType = (sbyte)SettingType.String,
            }));
        }
    }

    private static bool IsSingleBroker(DescribeConfigsRequest.DescribeConfigsResource resource) =>
        resource is { ResourceType: (sbyte)ConfigResourceType.Broker, ResourceName.Length: > 0 };

    private static List<string> GetReportNames(BrokerContext broker, List<string> requestedKeys)
    {
        var names = NodeReports.All.Intersect(requestedKeys).ToList();
        if (broker.UserGroups is null)
        {
            return names;
        }

        var groupsReportName = requestedKeys.Find(name => GroupsReport.UserOf(name) is not null);
        if (groupsReportName is not null)
        {
            names.Add(groupsReportName);
        }

        return names;
    }
}
