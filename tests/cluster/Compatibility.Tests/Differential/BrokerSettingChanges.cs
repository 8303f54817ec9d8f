using Milena.Protocol;

namespace Milena.Compatibility.Tests.Differential;

/// <summary>
/// Requests that only validate a change of a broker setting: each setting that Kafka describes, and values at Kafka's
/// limits.
/// </summary>
public sealed class BrokerSettingChanges
{
    private const sbyte Broker = 4;

    /// <summary>
    /// Not compared: Milena also allows changing advertised listeners, and the brokers' values differ.
    /// </summary>
    private static readonly string[] ListenerSettings = ["listeners", "advertised.listeners"];

    /// <summary>Each entry is one request. Spaces separate its settings.</summary>
    private static readonly string[] BoundaryCases =
    [
        "num.io.threads=16",
        "num.io.threads=17",
        "num.io.threads=4",
        "num.io.threads=3",
        "num.network.threads=1",
        "num.network.threads=7",
        "background.threads=21",
        "num.replica.fetchers=2",
        "num.replica.fetchers=3",
        "remote.log.reader.threads=21",
        "remote.log.manager.copier.thread.pool.size=21",
        "remote.log.manager.expiration.thread.pool.size=4",
        "remote.log.manager.follower.thread.pool.size=5",
        "producer.id.expiration.ms=0",
        "group.consumer.assignment.interval.ms=15000",
        "group.consumer.assignment.interval.ms=15001",
        "group.share.assignment.interval.ms=15001",
        "group.streams.assignment.interval.ms=15001",
        "log.retention.ms=0",
        "log.retention.ms=1",
        "log.retention.ms=-5",
        "log.retention.ms=1000 log.local.retention.ms=1000",
        "log.retention.ms=1000 log.local.retention.ms=1001",
        "log.retention.ms=1000 log.local.retention.ms=-1",
        "log.retention.bytes=1000 log.local.retention.bytes=1001",
        "log.roll.ms=0",
        "log.roll.jitter.ms=-1",
        "log.roll.jitter.ms=0",
        "log.cleaner.dedupe.buffer.size=1048576",
        "log.cleaner.dedupe.buffer.size=1048577",
        "max.connections.per.ip=0",
        "max.connections.per.ip=0 max.connections.per.ip.overrides=127.0.0.1:100",
        "max.connections.per.ip.overrides=127.0.0.1",
        "listener.name.plaintext.max.connections=100",
        "listener.name.plaintext.max.connection.creation.rate=100",
        "listener.name.plaintext.num.network.threads=4",
        "listener.name.plaintext.connections.max.reauth.ms=1000",
        "listener.name.other.plain.sasl.jaas.config=x",
        "listener.name.other.ssl.keystore.location=x",
    ];

    private List<DescribeConfigsResponse.DescribeConfigsResourceResult>? _described;

    /// <summary>Loads the list of settings from Kafka, which is the first broker to be prepared.</summary>
    public void Prepare(Session session)
    {
        var request = new DescribeConfigsRequest
        {
            Resources = [new() { ResourceType = Broker, ResourceName = "1", ConfigurationKeys = null }],
        };
        _described ??= session.Prepare<DescribeConfigsResponse>(ApiKey.DescribeConfigs, 4, request).Results[0].Configs;
    }

    public IEnumerable<(ApiKey Key, short Version, Func<Session, IRequestMessage> Request)> Steps()
    {
        Assert.True(_described!.Count(setting => !setting.ReadOnly) > 70);
        var singleSettingChanges = _described!.Where(setting => !ListenerSettings.Contains(setting.Name))
            .Select(setting => new[] { $"{setting.Name}={setting.Value ?? GetSampleValue(setting.ConfigType)}" });
        foreach (var change in singleSettingChanges.Concat(BoundaryCases.Select(settings => settings.Split(' '))))
        {
            // Once for broker 1, and once as the cluster-wide default.
            yield return (ApiKey.IncrementalAlterConfigs, 1, _ => Request("1", change));
            yield return (ApiKey.IncrementalAlterConfigs, 1, _ => Request("", change));
        }
    }

    /// <param name="type">3 is an int, 5 a long, 8 a class.</param>
    private static string GetSampleValue(sbyte type) => type switch
    {
        3 or 5 => "3600000",
        8 => "java.lang.String",
        _ => "x",
    };

    private static IncrementalAlterConfigsRequest Request(string broker, string[] settings) => new()
    {
        ValidateOnly = true,
        Resources =
        [
            new()
            {
                ResourceType = Broker,
                ResourceName = broker,
                Configs = [.. settings.Select(setting => setting.Split('=', 2))
                    .Select(
                        pair => new IncrementalAlterConfigsRequest.AlterableConfig
                        {
                            Name = pair[0],
                            Value = pair[1],
                        })],
            },
        ],
    };
}
