namespace Milena.Wire;

/// <summary>
/// Notices that a mirrored partition's leader reports to the mirror's supervisor. The supervisor recognizes them by
/// their exact text, so the texts are part of the protocol.
/// </summary>
public static class MirrorNotices
{
    /// <summary>Compaction at the source removed records whose newer versions have not been copied yet.</summary>
    public const string Compacted =
        "The source has compacted records before they were copied. Keys may lack their values until later records arrive.";
}
