using System.Buffers;
using System.Collections.Frozen;

namespace Milena.Model;

/// <summary>Kafka's rules for topic names.</summary>
internal static class TopicNames
{
    /// <summary>
    /// The maximum length of a topic name. A partition's folder name appends a dash, the partition number and sometimes
    /// a suffix, and must fit in 255 characters.
    /// </summary>
    public const int MaxLength = 249;

    /// <summary>The topic of consumer groups and their committed offsets.</summary>
    public const string ConsumerOffsets = "__consumer_offsets";

    /// <summary>The topic of the transaction coordinators.</summary>
    public const string TransactionState = "__transaction_state";

    /// <summary>The topic of the share groups' progress.</summary>
    public const string ShareGroupState = "__share_group_state";

    /// <summary>The name of the metadata log.</summary>
    public const string ClusterMetadata = "__cluster_metadata";

    private static readonly SearchValues<char> AllowedCharacters =
        SearchValues.Create("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-");

    /// <summary>Topics that only coordinators write.</summary>
    public static readonly FrozenSet<string> Internal =
        FrozenSet.Create(StringComparer.Ordinal, ConsumerOffsets, TransactionState, ShareGroupState);

    /// <summary>Whether only coordinators write the topic.</summary>
    public static bool IsInternal(string name) => Internal.Contains(name);

    /// <summary>Whether a topic may have this name. <see cref="TryValidate"/> also gives the reason.</summary>
    public static bool IsValid(string? name) => TryValidate(name, out _);

    /// <summary>Validates a topic name. On failure, <paramref name="reason"/> is the message for the client.</summary>
    public static bool TryValidate(string? name, out string reason)
    {
        reason = name switch
        {
            null or "" => "The topic name is empty.",
            "." or ".." => "The topic name cannot be \".\" or \"..\".",
            { Length: > MaxLength } => $"The topic name is longer than {MaxLength} characters.",
            _ when name.AsSpan().ContainsAnyExcept(AllowedCharacters) =>
                "The topic name contains a character other than ASCII letters, digits, '.', '_' and '-'.",
            _ => "",
        };
        return reason.Length == 0;
    }

    /// <summary>
    /// Normalizes a topic name to detect collisions. Names that differ only in '.' and '_' have the same metric names.
    /// </summary>
    public static string CollisionKey(string name) => name.Replace('.', '_');
}
