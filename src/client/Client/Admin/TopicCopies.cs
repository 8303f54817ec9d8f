using System.Collections.ObjectModel;
using System.Globalization;

namespace Milena.Client;

/// <summary>Gives a topic the replicas of an original, including those that the original is still to gain.</summary>
internal static class TopicCopies
{
    public const string TargetSetting = "milena.target.replication.factor";

    /// <summary>The settings that let a topic gain replicas. Brokers return them only if requested by name.</summary>
    public static IReadOnlyList<string> GrowthSettings { get; } = [TargetSetting, StateTopics.ServiceTopic];

    /// <summary>Creates a topic with the replicas of another topic in the same cluster.</summary>
    /// <exception cref="ClientException">The original cannot be described, or the copy cannot be created.</exception>
    public static async Task CreateAsync(
        AdminClient admin, NewTopic copy, TopicDescription original, CancellationToken cancellation)
    {
        var resource = ConfigResource.Topic(original.Name);
        var described = await admin.DescribeConfigsAsync([resource], GrowthSettings, cancellation: cancellation)
            .ConfigureAwait(false);
        var settings = described[resource].Values.Where(setting => setting.Source == ConfigSource.Topic)
            .ToDictionary(setting => setting.Name, setting => setting.Value!);
        var replicas = original.Partitions.Min(partition => partition.Replicas.Count);
        var topic = Define(copy, replicas, settings, maxReplicas: replicas);
        var created = await admin.CreateTopicsAsync([topic], cancellation: cancellation).ConfigureAwait(false);
        created.ThrowIfFailed();
    }

    /// <param name="copy">Its own settings take precedence over the original's.</param>
    /// <param name="replicas">How many replicas the original has.</param>
    /// <param name="original">The original's own settings, of which only the <see cref="GrowthSettings"/> count.</param>
    /// <param name="maxReplicas">How many replicas the cluster can place now.</param>
    public static NewTopic Define(
        NewTopic copy, int replicas, IReadOnlyDictionary<string, string> original, int maxReplicas)
    {
        var settings = original.Where(setting => GrowthSettings.Contains(setting.Key)).ToDictionary();
        var target = int.Parse(settings.GetValueOrDefault(TargetSetting, "0"), CultureInfo.InvariantCulture);
        var hasTarget = target > 0 || replicas > maxReplicas;
        settings.Remove(TargetSetting);
        if (hasTarget)
        {
            settings[TargetSetting] = Math.Max(target, replicas).ToString(CultureInfo.InvariantCulture);
        }

        foreach (var (name, value) in copy.Configs ?? ReadOnlyDictionary<string, string>.Empty)
        {
            settings[name] = value;
        }

        // A single replica is Kafka's default, so the cluster's default replaces it.
        var isFixed = !hasTarget && replicas > 1;
        return copy with { ReplicationFactor = isFixed ? replicas : null, Configs = settings };
    }
}
