using Microsoft.Extensions.Logging;
using Milena.Metadata.Controller;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Metadata.Releases;

/// <summary>
/// Keeps the cluster's level as high as its <see cref="ReleaseUses"/> need, and no higher, so that a rollback works
/// until something new is used. Only an operator lowers it.
/// </summary>
internal sealed partial class ReleaseDecisions
{
    private const int MaxUsesInMessage = 5;

    private long _checkedOffset = -1;

    /// <summary>Raises the level in the append of a first use, so that no earlier broker joins in between.</summary>
    public static IReadOnlyList<IMessage> AddLevelRecords(
        MetadataImage image, IReadOnlyList<IMessage> records, ControllerContext context)
    {
        if (!CanRaiseLevel(image) || !records.Any(ReleaseUses.MayBeginUse))
        {
            return records;
        }

        return [.. records, .. RaiseLevel(image.With(records), context)];
    }

    /// <returns>Why an operator cannot set this level; null if that is possible.</returns>
    public static string? CheckUpdate(MetadataImage image, short level, bool isUpgrade)
    {
        if (!ReleaseFeatures.IsClusterLevel(level))
        {
            return $"this version knows the levels 0, and {ReleaseLevels.Release03} to {ReleaseFeatures.Current}.";
        }

        var current = ReleaseFeatures.GetClusterLevel(image);
        if (level >= current)
        {
            var isMistaken = level > current && !isUpgrade;
            return isMistaken ? "this would be an upgrade." : ReleaseFeatures.CheckBrokers(image, level, "it");
        }

        if (isUpgrade)
        {
            return "this would be a downgrade, which has to be asked for as one.";
        }

        var uses = ReleaseUses.Find(image).Where(use => use.Level > level)
            .Select(use => use.Description)
            .Order(StringComparer.Ordinal)
            .ToList();
        if (uses.Count == 0)
        {
            return null;
        }

        var rest = uses.Count > MaxUsesInMessage ? $", and {uses.Count - MaxUsesInMessage} more" : "";
        return $"earlier releases would mishandle {string.Join(", ", uses.Take(MaxUsesInMessage))}{rest}.";
    }

    /// <summary>Raises the level for uses that began under an earlier controller or beside an old broker.</summary>
    public IReadOnlyList<IMessage> Reconcile(MetadataImage image, ControllerContext context)
    {
        if (image.Offset == _checkedOffset || !CanRaiseLevel(image))
        {
            return [];
        }

        _checkedOffset = image.Offset;
        return RaiseLevel(image, context);
    }

    private static bool CanRaiseLevel(MetadataImage image) =>
        ReleaseFeatures.GetClusterLevel(image) < ReleaseFeatures.GetLowestBrokerLevel(image);

    /// <summary>Stays within what all brokers support, because a registered broker must be able to restart.</summary>
    private static List<IMessage> RaiseLevel(MetadataImage image, ControllerContext context)
    {
        var maxLevel = ReleaseFeatures.GetLowestBrokerLevel(image);
        var highestUse = ReleaseUses.Find(image).Where(use => use.Level <= maxLevel).MaxBy(use => use.Level);
        if (highestUse is null || highestUse.Level <= ReleaseFeatures.GetClusterLevel(image))
        {
            return [];
        }

        LevelRaised(context.Logger, highestUse.Level, highestUse.Description);
        return [.. ReleaseFeatures.WriteClusterLevel(image, highestUse.Level)];
    }

    [LoggerMessage(
        Level = LogLevel.Information,
        Message = "milena.version rises to {Release} for {Use}: brokers of earlier releases can no longer join")]
    private static partial void LevelRaised(ILogger log, short release, string use);
}
