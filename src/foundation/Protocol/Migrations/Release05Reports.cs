using System.Globalization;
using System.Text;
using Milena.Model;

namespace Milena.Protocol.Migrations;

/// <summary>
/// Translates <see cref="DescribeReportRequest"/> to and from DescribeConfigs. Release 0.5.0 asks for a report as the
/// broker setting <c>milena.report.KIND</c>, and gets it in pieces, whose names end in .0, .1 and so on.
/// </summary>
/// <remarks>
/// During a rolling upgrade, nodes need each other's reports for their alerts, and a node without a broker needs one to
/// enforce ACLs. Nothing needs the decisions on another client then, so they are not translated.
/// </remarks>
public static class Release05Reports
{
    private const sbyte BrokerResource = 4;
    private const sbyte DefaultSource = 5;
    private const sbyte StringType = 2;
    private const int PieceBytes = 30_000;

    private static readonly Dictionary<string, ReportKind> KindsBySetting =
        Enum.GetValues<ReportKind>().ToDictionary(FormatSetting);

    /// <summary>Requests a report from a broker of 0.5.0.</summary>
    public static async Task<DescribeReportResponse> RequestAsync(
        int brokerId, DescribeReportRequest request, Func<DescribeConfigsRequest, Task<DescribeConfigsResponse>> send)
    {
        if (request.Client is not null)
        {
            return new DescribeReportResponse
            {
                ErrorCode = ErrorCode.UnsupportedVersion,
                ErrorMessage = $"Broker {brokerId} runs release 0.5.0. Upgrade it, or use the program of 0.5.0.",
            };
        }

        var resource = new DescribeConfigsRequest.DescribeConfigsResource
        {
            ResourceType = BrokerResource,
            ResourceName = brokerId.ToString(CultureInfo.InvariantCulture),
            ConfigurationKeys = [FormatSetting((ReportKind)request.Kind)],
        };
        var response = await send(new DescribeConfigsRequest { Resources = [resource] }).ConfigureAwait(false);
        var result = response.Results.Single();
        return new DescribeReportResponse
        {
            ErrorCode = result.ErrorCode,
            ErrorMessage = result.ErrorMessage,
            Report = Encoding.ASCII.GetBytes(string.Concat(result.Configs.Select(piece => piece.Value))),
        };
    }

    /// <summary>Whether a command of 0.5.0 asks for the services' addresses, which need no permission.</summary>
    public static bool AsksForServices(DescribeConfigsRequest.DescribeConfigsResource resource) =>
        resource is { ResourceType: BrokerResource, ConfigurationKeys: [var setting] }
        && setting == FormatSetting(ReportKind.Services);

    /// <summary>Adds the report that a node or command of 0.5.0 has asked for, if any.</summary>
    /// <param name="respond">Authorizes the client, and writes the report.</param>
    public static async ValueTask AddSettingsAsync(
        DescribeConfigsRequest request,
        DescribeConfigsResponse response,
        Func<DescribeReportRequest, Task<DescribeReportResponse>> respond)
    {
        if (request.Resources is not [{ ResourceType: BrokerResource, ResourceName.Length: > 0 } resource]
            || response.Results is not [{ ErrorCode: ErrorCode.None } result]
            || resource.ConfigurationKeys?.Find(KindsBySetting.ContainsKey) is not { } setting)
        {
            return;
        }

        var described = await respond(new DescribeReportRequest { Kind = (sbyte)KindsBySetting[setting] })
            .ConfigureAwait(false);
        foreach (var (index, piece) in described.Report.ToArray().Chunk(PieceBytes).Index())
        {
            result.Configs.Add(new()
            {
                Name = string.Create(CultureInfo.InvariantCulture, $"{setting}.{index}"),
                Value = Encoding.ASCII.GetString(piece),
                ReadOnly = true,
                ConfigSource = DefaultSource,
                ConfigType = StringType,
            });
        }
    }

    private static string FormatSetting(ReportKind kind) => $"milena.report.{kind.ToString().ToLowerInvariant()}";
}
