using System.Globalization;
using Milena.Metadata.Image;
using Milena.Settings;

namespace Milena.Broker.Handlers;

/// <summary>
/// Validates changes to the cordoned log directories before they go to the controller, which does not know the brokers'
/// paths.
/// </summary>
/// <remarks>
/// A broker can validate only its own paths. For another broker, it forwards only changes that uncordon directories.
/// Those are allowed because the other broker may be permanently down.
/// </remarks>
internal static class CordonChecks
{
    /// <summary>The operations of IncrementalAlterConfigs that add a value (KIP-339).</summary>
    public const sbyte Set = 0;
    public const sbyte Append = 2;

    /// <param name="given">The value in the request; null if there is none.</param>
    /// <returns>An error message, or null if the change may be forwarded to the controller.</returns>
    public static string? Validate(BrokerContext broker, sbyte type, string resource, sbyte operation, string? given)
    {
        var targetsOneBroker = (ConfigResourceType)type == ConfigResourceType.Broker && resource.Length > 0;
        var addsValue = operation is Set or Append;
        if (!targetsOneBroker || !addsValue || given is null)
        {
            return null;
        }

        var before = broker.Image.ConfigOf(new ConfigResource(ConfigResourceType.Broker, resource))
            .GetValueOrDefault(CordonedLogDirs.Setting)
            ?? "";
        var after = operation == Append ? $"{before},{given}" : given;
        if (resource == broker.BrokerId.ToString(CultureInfo.InvariantCulture))
        {
            return CordonedLogDirs.Check(after, broker.Replicas.LogDirectories.Paths);
        }

        if (CordonedLogDirs.OnlyUncordons(before, after))
        {
            return null;
        }

        return $"Broker {resource} itself has to be asked for {CordonedLogDirs.Setting}: no other one knows its log directories.";
    }

    /// <summary>Merges this broker's own responses and the controller's, in the order of the request.</summary>
    /// <param name="rejected">The local result for each resource; null if the resource was forwarded.</param>
    /// <param name="responded">The controller's results for the forwarded resources.</param>
    public static List<T> Merge<T>(IReadOnlyList<T?> rejected, IEnumerable<T> responded)
        where T : class
    {
        using var controllerResults = responded.GetEnumerator();
        var merged = new List<T>(rejected.Count);
        foreach (var localResult in rejected)
        {
            if (localResult is not null)
            {
                merged.Add(localResult);
                continue;
            }

            if (!controllerResults.MoveNext())
            {
                throw new InvalidOperationException("The controller's response omits a resource.");
            }

            merged.Add(controllerResults.Current);
        }

        return merged;
    }
}
