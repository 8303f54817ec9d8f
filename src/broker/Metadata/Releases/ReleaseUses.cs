using Milena.Metadata.Image;
using Milena.Model;
using Milena.Protocol;
using Milena.Security;
using Milena.Settings;

namespace Milena.Metadata.Releases;

/// <summary>Something in the metadata that a broker below a level would mishandle without an error.</summary>
/// <param name="Description">For messages, such as "the mirror west".</param>
internal sealed record ReleaseUse(short Level, string Description);

/// <summary>
/// The one list of what needs which release. It is refused while an earlier broker is registered, and raises the
/// cluster's level once it is in use.
/// </summary>
internal static class ReleaseUses
{
    /// <summary>Earlier brokers let clients write to mirrored topics, and confuse the source's producer ids.</summary>
    public const short Mirrors = ReleaseLevels.Release03;

    /// <summary>Earlier brokers stop at a <see cref="LossRecord"/>.</summary>
    public const short Losses = ReleaseLevels.Release06;

    /// <summary>Earlier brokers ignore the ACLs of groups of users, also those that deny.</summary>
    public static short GetAclLevel(string principal) =>
        principal.StartsWith($"{Principal.GroupType}:", StringComparison.Ordinal)
            ? ReleaseLevels.Release03
            : ReleaseLevels.Any;

    /// <param name="after">Valid settings. Only those that differ from <paramref name="before"/> are checked.</param>
    /// <returns>Why a setting must wait for an upgrade; null if none must.</returns>
    public static string? CheckSettings(
        MetadataImage image,
        ConfigResource resource,
        IReadOnlyDictionary<string, string> before,
        IReadOnlyDictionary<string, string> after)
    {
        var errors =
            from setting in after
            where before.GetValueOrDefault(setting.Key) != setting.Value
            let level = GetSettingLevel(resource, setting.Key, setting.Value)
            select ReleaseFeatures.CheckBrokers(image, level, setting.Key);
        return errors.FirstOrDefault(error => error is not null);
    }

    /// <summary>A cheap test that is true for each record after which <see cref="Find"/> may find more.</summary>
    public static bool MayBeginUse(IMessage record)
    {
        if (record is ConfigRecord { Value: { } value } config)
        {
            var resource = new ConfigResource((ConfigResourceType)config.ResourceType, config.ResourceName);
            return MirrorsImage.IsStoredIn(resource) || GetSettingLevel(resource, config.Name, value) > 0;
        }

        return record is LossRecord || (record is AccessControlEntryRecord acl && GetAclLevel(acl.Principal) > 0);
    }

    public static IEnumerable<ReleaseUse> Find(MetadataImage image) =>
        FindSettings(image).Concat(FindMirrors(image)).Concat(FindAcls(image)).Concat(FindLosses(image));

    private static IEnumerable<ReleaseUse> FindLosses(MetadataImage image) =>
        image.Losses.ById.IsEmpty ? [] : [new ReleaseUse(Losses, "the recorded losses")];

    private static IEnumerable<ReleaseUse> FindSettings(MetadataImage image)
    {
        foreach (var (resource, settings) in image.Configs)
        {
            foreach (var (name, value) in settings)
            {
                var level = GetSettingLevel(resource, name, value);
                if (level > 0 && !IsSetByRunningMirror(image, resource, name))
                {
                    var owner = resource == ConfigResource.AllBrokers ? "all brokers" : $"the topic {resource.Name}";
                    yield return new ReleaseUse(level, $"{name} of {owner}");
                }
            }
        }
    }

    /// <summary>
    /// A mirror copies log ids as soon as the last broker is upgraded. That alone must not prevent a rollback, and the
    /// ids matter only from the cutover on.
    /// </summary>
    private static bool IsSetByRunningMirror(MetadataImage image, ConfigResource resource, string name) =>
        name == LogHistory.IdSetting
        && image.FindTopic(resource.Name) is { } topic
        && image.Mirrors.Find(topic.Id) is { IsReadOnly: true };

    private static IEnumerable<ReleaseUse> FindMirrors(MetadataImage image)
    {
        var mirrors = image.Mirrors.ByName.Keys.Select(name => new ReleaseUse(Mirrors, $"the mirror {name}"));
        var formerCopies = image.Mirrors.FirstEpochs.Keys.Select(image.FindTopic)
            .OfType<TopicImage>()
            .Select(topic => new ReleaseUse(Mirrors, $"the mirrored records of the topic {topic.Name}"));
        return mirrors.Concat(formerCopies);
    }

    private static IEnumerable<ReleaseUse> FindAcls(MetadataImage image) =>
        from rule in image.Access.Rules.Values
        let level = GetAclLevel(rule.Principal)
        where level > 0
        select new ReleaseUse(level, $"an ACL of {rule.Principal}");

    private static short GetSettingLevel(ConfigResource resource, string name, string value)
    {
        if (resource.Type == ConfigResourceType.Topic)
        {
            return value.Length == 0 ? ReleaseLevels.Any : GetTopicSettingLevel(name, value);
        }

        return resource == ConfigResource.AllBrokers ? GetClusterSettingLevel(name) : ReleaseLevels.Any;
    }

    /// <remarks>An earlier broker could no longer describe the cluster-wide settings.</remarks>
    private static short GetClusterSettingLevel(string name) => name switch
    {
        OwnBrokerSettings.Voters => ReleaseLevels.Release05,
        _ when ListenerSettings.IsLimit(name) => ReleaseLevels.Release04,
        _ => ReleaseLevels.Any,
    };

    /// <remarks>Each comment says what an earlier broker would do.</remarks>
    private static short GetTopicSettingLevel(string name, string value) => name switch
    {
        // Keep copying segments.
        "remote.log.copy.disable" when IsTrue(value) => ReleaseLevels.Release03,
        // Accept a key in any partition, check no condition, and remove tombstones.
        KeyIndexes.Setting when IsTrue(value) => ReleaseLevels.Release04,
        // Deliver nothing.
        Schedules.TargetSetting => ReleaseLevels.Release04,
        // Let sinks skip or overwrite records.
        TopicForks.Setting => ReleaseLevels.Release04,
        // Look for a key in the wrong partition.
        KeyPartitioner.Setting when value != "murmur2" => ReleaseLevels.Release05,
        // Report another log, to which stored offsets do not belong.
        LogHistory.IdSetting => ReleaseLevels.Release05,
        // Let a query take the records for its whole input.
        LogHistory.IncompleteSetting when IsTrue(value) => ReleaseLevels.Release05,
        // Accept writes during a restore, or run schedules and queries beside the site that has taken over.
        Standby.Setting when value is Standby.Restoring or Standby.Superseded => ReleaseLevels.Release05,
        _ => ReleaseLevels.Any,
    };

    private static bool IsTrue(string value) => bool.TryParse(value, out var flag) && flag;
}
