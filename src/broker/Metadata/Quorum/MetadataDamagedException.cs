namespace Milena.Metadata.Quorum;

/// <summary>
/// A running replica found damage in its log or snapshot. It stops, and repairs its files when it is opened again.
/// </summary>
public sealed class MetadataDamagedException(string message) : Exception(message)
{
    /// <summary>
    /// Whether a replica stopped because of damaged, shortened or missing files, and not because of a failing disk or a
    /// bug.
    /// </summary>
    public static bool IsCauseOf(Exception? failure) =>
        failure is MetadataDamagedException or FileNotFoundException or DirectoryNotFoundException
            or EndOfStreamException
        || (failure is not null && IsCauseOf(failure.InnerException));
}
