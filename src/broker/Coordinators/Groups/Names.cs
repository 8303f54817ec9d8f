using System.Text;

namespace Milena.Coordinators.Groups;

/// <summary>The bound on names that clients choose.</summary>
internal static class Names
{
    /// <summary>
    /// The limit in UTF-8 bytes. Records and responses hold names as strings with a 15-bit length, and a member id is a
    /// name followed by a UUID. The compact strings of newer requests could be longer.
    /// </summary>
    public const int MaxBytes = 32_000;

    private const int MaxBytesPerChar = 3;

    public static bool IsTooLong(string? name) =>
        name is not null && name.Length > MaxBytes / MaxBytesPerChar && Encoding.UTF8.GetByteCount(name) > MaxBytes;
}
