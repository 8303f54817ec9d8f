using Milena.Storage;

namespace Milena.Tier;

/// <summary>Releases up to 0.4.0 left no mark in the store when they deleted an object for its size.</summary>
internal static class UnmarkedDeletions
{
    /// <summary>Whether the objects fill <c>retention.bytes</c>, so that earlier ones may be gone on purpose.</summary>
    public static bool ArePossible(LogSettings settings, TierMap map) =>
        settings.RetentionBytes >= 0 && map.Parts.Sum(part => part.Bytes) >= settings.RetentionBytes;
}
