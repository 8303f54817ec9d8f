using Milena.Client;
using Milena.Client.Sql;
using Milena.Security;
using Milena.WebConsole.Hosting;
using Milena.WebConsole.Texts;

namespace Milena.WebConsole.Components.Shared;

/// <summary>Says in a sentence what went wrong.</summary>
internal static class Failures
{
    public static string Describe(Exception failure) => failure switch
    {
        ClientException or SqlClientException or InvalidOperationException or FormatException or ArgumentException =>
            failure.Message,
        HttpRequestException { StatusCode: null } or TimeoutException or OperationCanceledException =>
            CommonTexts.NoResponse,
        _ => string.Format(null, CommonTexts.Failed, failure.Message),
    };

    /// <summary>Explains why an action is unavailable: a missing permission, or a read-only console.</summary>
    public static string Lacking(Right right, bool isReadOnly)
    {
        if (isReadOnly && right.IsChange)
        {
            return CommonTexts.ReadOnlyText;
        }

        var format = right switch
        {
            { Type: ResourceType.Cluster } => CommonTexts.LacksOnCluster,
            { Name: null } => CommonTexts.LacksOnAny,
            _ => CommonTexts.LacksOnOne,
        };
        return string.Format(null, format, right.Operation, right.Type.ToString().ToLowerInvariant(), right.Name);
    }
}
