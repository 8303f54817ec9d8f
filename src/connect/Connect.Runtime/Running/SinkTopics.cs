using Milena.Client;

namespace Milena.Connect.Runtime;

/// <summary>Resolves a sink's subscription.</summary>
internal static class SinkTopics
{
    /// <summary>The topics that a sink names, or the existing ones that match its pattern.</summary>
    public static async Task<string[]> ListTopicsAsync(
        IReadOnlyDictionary<string, string?> settings, AdminClient admin, CancellationToken cancellation)
    {
        var (names, pattern) = RunnerSettings.ReadTopics(settings);
        if (pattern is null)
        {
            return names;
        }

        var listed = await admin.ListTopicsAsync(cancellation: cancellation);
        return [.. listed.Select(topic => topic.Name).Where(name => pattern.IsMatch(name))];
    }
}
