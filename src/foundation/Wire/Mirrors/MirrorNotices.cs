namespace Milena.Wire;

/// <summary>
/// Notices of a mirrored partition's leader on which the mirror's supervisor acts. The texts are sent, and compared.
/// </summary>
public static class MirrorNotices
{
    /// <summary>The source has replaced records by later ones, which have not arrived.</summary>
    public const string Compacted =
        "The source has compacted records before they were copied. Keys may lack their values until later records arrive.";
}
