using System.Collections.Frozen;
using Microsoft.Extensions.Logging;
using Milena.Metadata.Image;
using Milena.Settings;

namespace Milena.Host.Configuration;

/// <summary>Logs warnings about configured settings that have no effect.</summary>
internal static partial class IdleSettings
{
    private const string JoinExplanation = "nodes meet at the addresses in --join";

    /// <summary>Kafka settings that another mechanism replaces in Milena, each with an explanation.</summary>
    private static readonly FrozenDictionary<string, string> ReplacedSettings = new Dictionary<string, string>
    {
        ["process.roles"] = "every node is a broker, and votes on the metadata where the cluster needs it to",
        ["controller.quorum.voters"] = JoinExplanation,
        ["controller.quorum.bootstrap.servers"] = JoinExplanation,
        ["controller.listener.names"] = "these listeners are not opened, and only lend their TLS and login to --cluster-listen and --quorum-listen",
    }.ToFrozenDictionary();

    /// <summary>The settings whose classes may reject what Kafka itself would accept.</summary>
    public static IReadOnlyList<string> CheckingClassSettings { get; } =
    [
        "alter.config.policy.class.name",
        "client.quota.callback.class",
        "create.topic.policy.class.name",
        "principal.builder.class",
        "sasl.oauthbearer.jwt.validator.class",
        LoginMechanisms.CallbackHandlerSetting,
        "ssl.engine.factory.class",
    ];

    public static void Log(NodeConfiguration configuration, ILogger logger)
    {
        foreach (var name in configuration.Kafka.SetNames.Where(ReplacedSettings.ContainsKey)
            .Order(StringComparer.Ordinal))
        {
            HasNoEffect(logger, name, ReplacedSettings[name]);
        }

        var unsupported = configuration.Kafka.SetNames
            .Where(name => !ReplacedSettings.ContainsKey(name))
            .Where(name => SettingsWithoutEffect.Contains(name) || IsUnsupportedLoginHandler(configuration, name))
            .Order(StringComparer.Ordinal)
            .ToList();
        if (unsupported.Count > 0)
        {
            HaveNoEffect(logger, string.Join(", ", unsupported));
        }

        foreach (var warning in configuration.Warnings)
        {
            IsUnknown(logger, warning);
        }

        foreach (var correction in configuration.Corrections.Concat(configuration.Timeouts.Corrections))
        {
            IsCorrected(logger, correction);
        }
    }

    /// <summary>
    /// Watches the dynamic configuration of this broker and the cluster, and warns of new settings without effect.
    /// </summary>
    public static void Watch(MetadataStore metadata, int nodeId, ILogger logger)
    {
        ConfigResource[] resources = [ConfigResource.Broker(nodeId), ConfigResource.AllBrokers];
        var previousImage = MetadataImage.Empty;
        metadata.Observe(change =>
        {
            foreach (var resource in resources.Where(change.ChangedConfigs.Contains))
            {
                foreach (var (name, _) in change.Image.ConfigOf(resource).Except(previousImage.ConfigOf(resource)))
                {
                    if (SettingsWithoutEffect.ExplainAtRunTime(
                        name, isOfOneBroker: resource != ConfigResource.AllBrokers) is { } reason)
                    {
                        IsOnlyStored(logger, name, reason);
                    }
                }
            }

            previousImage = change.Image;
        });
    }

    private static bool IsUnsupportedLoginHandler(NodeConfiguration configuration, string name) =>
        name.EndsWith(LoginMechanisms.CallbackHandlerSetting, StringComparison.Ordinal)
        && !LoginMechanisms.IsLdap(configuration.Kafka.FindSet(name));

    [LoggerMessage(Level = LogLevel.Warning, Message = "The setting {Name} is stored. {Reason}")]
    private static partial void IsOnlyStored(ILogger log, string name, string reason);

    [LoggerMessage(Level = LogLevel.Warning, Message = "The setting {Name} has no effect: {Reason}")]
    private static partial void HasNoEffect(ILogger log, string name, string reason);

    [LoggerMessage(
        Level = LogLevel.Warning, Message = "These settings have no effect in this version of Milena: {Names}")]
    private static partial void HaveNoEffect(ILogger log, string names);

    [LoggerMessage(Level = LogLevel.Warning, Message = "A setting is ignored. {Sentence}")]
    private static partial void IsUnknown(ILogger log, string sentence);

    [LoggerMessage(Level = LogLevel.Warning, Message = "The setting {Sentence}")]
    private static partial void IsCorrected(ILogger log, string sentence);
}
