using System.Globalization;
using Milena.Client;
using Milena.Model;

namespace Milena.Connect.Runtime;

/// <summary>Creates a sink's dead letter queue, with space for the largest records of the sink's topics.</summary>
internal static class DeadLetterTopic
{
    private const string MaxBytesSetting = "max.message.bytes";

    /// <summary>A queue may serve other sinks too, so it takes at least the records of an ordinary topic.</summary>
    private const int MinSourceBytes = 1 << 20;

    public static async Task CreateIfMissingAsync(
        TaskSetup setup, string topic, int? replicas, CancellationToken cancellation)
    {
        var admin = setup.Parts.Client.Admin;
        if (await StateTopics.FindAsync(admin, topic, cancellation) is not null)
        {
            return;
        }

        var configs = new Dictionary<string, string> { ["cleanup.policy"] = "delete" };
        if (await FindSourceMaxBytesAsync(setup, cancellation) is { } sourceMaxBytes)
        {
            var maxBytes = ForwardedSize.AddHeadroom(Math.Max(sourceMaxBytes, MinSourceBytes));
            configs[MaxBytesSetting] = maxBytes.ToString(CultureInfo.InvariantCulture);
        }

        try
        {
            await StateTopics.CreateAsync(admin, topic, partitions: 1, replicas, configs, cancellation);
        }
        catch (ClientException e) when (e.Code is ErrorCode.PolicyViolation or ErrorCode.InvalidConfig)
        {
            // Some clusters cap the size. Their default still takes most records.
            await StateTopics.CreateAsync(admin, topic, partitions: 1, replicas, configs: null, cancellation);
        }
    }

    /// <returns>Null if the worker may read the settings of none of the sink's topics.</returns>
    private static async Task<int?> FindSourceMaxBytesAsync(TaskSetup setup, CancellationToken cancellation)
    {
        var admin = setup.Parts.Client.Admin;
        var topics = await SinkTopics.ListTopicsAsync(setup.AllSettings, admin, cancellation);
        var described = await admin.DescribeConfigsAsync(
            topics.Distinct().Select(ConfigResource.Topic), [MaxBytesSetting], cancellation: cancellation);
        if (described.Errors.Values.FirstOrDefault(IsOutage) is { } outage)
        {
            throw outage;
        }

        return described.Values.Values
            .Select(settings => settings.GetValueOrDefault(MaxBytesSetting)?.Value)
            .OfType<string>()
            .Max(text => (int?)int.Parse(text, CultureInfo.InvariantCulture));
    }

    private static bool IsOutage(ClientException error) =>
        error.IsRetriable && error.Code != ErrorCode.UnknownTopicOrPartition;
}
