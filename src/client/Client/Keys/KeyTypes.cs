using Milena.Model;

namespace Milena.Client;

/// <summary>One record of a conditional append.</summary>
/// <param name="Value">Null for a tombstone.</param>
/// <param name="Timestamp">Null for now.</param>
public sealed record KeyRecord<TValue>(
    TValue? Value, IReadOnlyList<KeyValuePair<string, byte[]?>>? Headers = null, DateTimeOffset? Timestamp = null);

/// <summary>
/// Some records of one key. The <see cref="ConsumedRecord{TKey, TValue}.Offset"/> of a record is its version.
/// </summary>
/// <param name="Version">
/// The key's version at the time of the read. Pass it to the next append: see <see cref="KeyVersion"/>.
/// </param>
/// <param name="NextVersion">Where the next page begins; null if no record was left out.</param>
public sealed record KeyPage<TKey, TValue>(
    IReadOnlyList<ConsumedRecord<TKey, TValue>> Records, long Version, long? NextVersion)
{
    internal LogVersion Log { get; init; }

    internal KeyTag Tag => new(Version, Log);
}

/// <summary>The key did not have the expected version, so nothing was appended.</summary>
public sealed class VersionConflictException(string topic, long expectedVersion, long actualVersion)
    : ClientException(KeyIndexes.Conflict, FormatMessage(topic, expectedVersion, actualVersion))
{
    /// <summary>The version that the append named.</summary>
    public long ExpectedVersion { get; } = expectedVersion;

    /// <summary>The version that the key had.</summary>
    public long ActualVersion { get; } = actualVersion;

    internal LogVersion Log { get; init; }

    internal KeyTag ActualTag => new(ActualVersion, Log);

    private static string FormatMessage(string topic, long expectedVersion, long actualVersion)
    {
        if (expectedVersion == actualVersion)
        {
            return $"The topic '{topic}' was restored, cut over by force, or created again since version "
                + $"{expectedVersion} was read. Read the key again from its start.";
        }

        var expectation = expectedVersion == KeyVersion.None ? "a key without records." : $"version {expectedVersion}.";
        return $"The key has version {actualVersion} in the topic '{topic}', and the append expected " + expectation;
    }
}

/// <summary>The key has an append with this id and other values, so nothing was appended.</summary>
public sealed class AppendIdConflictException(string topic, string appendId, long version) : ClientException(
    ErrorCode.DuplicateResource,
    $"The key has an append with the id '{appendId}' and other values, at version {version} in the topic '{topic}'. "
        + "Nothing was appended. Give each append its own id.")
{
    /// <summary>The version that the earlier append has returned.</summary>
    public long Version { get; } = version;
}

/// <summary>
/// A topic no longer has the log version that was given to <see cref="KeyClient.WithLogVersion"/>, so nothing was read
/// or appended. Discard the key versions and the state that came from the topic, and read them again.
/// </summary>
public sealed class LogChangedException(string topic) : ClientException(
    ErrorCode.InvalidTopicException,
    $"The topic '{topic}' was restored, cut over by force, or deleted and created again. Read its keys again.");
