using Milena.Client;
using Milena.Model;

namespace Milena.Sql.Server.Recovery;

/// <summary>Reads a topic's <c>cleanup.policy</c>.</summary>
internal static class CleanupPolicy
{
    public const string Setting = "cleanup.policy";

    public static bool IsCompacted(string? policy) => policy?.Contains("compact", StringComparison.Ordinal) == true;

    /// <returns>Null without the permission to read it.</returns>
    public static async Task<string?> FindAsync(MilenaClient client, string topic, CancellationToken cancellation)
    {
        try
        {
            var settings = await client.Admin.DescribeConfigsAsync(ConfigResource.Topic(topic), cancellation);
            return settings.GetValueOrDefault(Setting)?.Value;
        }
        catch (ClientException e) when (e.Code == ErrorCode.TopicAuthorizationFailed)
        {
            return null;
        }
    }
}
