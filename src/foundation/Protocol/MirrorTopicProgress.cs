namespace Milena.Protocol;

/// <remarks>
/// What the controller and the supervisor store about a mirrored topic besides its state. Other messages carry it as
/// bytes. Instances are shared between threads, so change one only through <see cref="With"/>.
/// </remarks>
public sealed partial class MirrorTopicProgress
{
    /// <summary>How far the leader epochs of a mirrored topic lie above <see cref="SourceLeaderEpoch"/>.</summary>
    public const int LeaderEpochGap = 1_000_000;

    /// <summary>Whether a failover was requested since the topic last followed its source.</summary>
    public bool HasFailover => FailoverId != Guid.Empty;

    /// <exception cref="InvalidDataException">The bytes are not a result of <see cref="Encode"/>.</exception>
    public static MirrorTopicProgress Decode(ReadOnlyMemory<byte> bytes) =>
        TryRead(bytes, HighestVersion, out var progress)
            ? progress
            : throw new InvalidDataException("The progress of a mirrored topic cannot be read.");

    /// <summary>The bytes carry no version, so a new field must be a tagged one.</summary>
    public byte[] Encode() => MessageBuffer.Encode(this, HighestVersion);

    /// <summary>Returns a changed deep copy.</summary>
    public MirrorTopicProgress With(Action<MirrorTopicProgress> change)
    {
        var copy = Decode(Encode());
        change(copy);
        return copy;
    }
}
