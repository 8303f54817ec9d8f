using System.Buffers.Binary;
using Milena.Model;

namespace Milena.Streams;

/// <summary>Identifies the changelog from which a local or standby copy of a store was made.</summary>
internal static class ChangelogIdentity
{
    /// <returns>The topic id, changed by each fork.</returns>
    public static Guid Compute(LogHistory history)
    {
        var bytes = history.TopicId.ToByteArray();
        var forked = BinaryPrimitives.ReadInt64BigEndian(bytes) ^ history.Version.ForkId;
        BinaryPrimitives.WriteInt64BigEndian(bytes, forked);
        return new Guid(bytes);
    }
}
