using System.Buffers;
using System.Security.Cryptography;
using System.Text;

namespace Milena.Platform;

/// <summary>Turns names that users choose into names of files and folders.</summary>
/// <remarks>
/// By default, Windows and macOS ignore case, and macOS also the Unicode form. Windows forbids some characters, drops a
/// final dot or space, and takes names such as <c>con</c> and <c>nul.txt</c> for devices.
/// </remarks>
internal static class FileNames
{
    // Leaves space for suffixes within the 255 bytes of a file name.
    private const int MaxPlainLength = 200;
    private const int MaxReadableLength = 64;
    private const int HashBytes = 12;

    private static readonly SearchValues<char> PlainCharacters = SearchValues.Create(
        "abcdefghijklmnopqrstuvwxyz0123456789._-");

    /// <summary>
    /// Returns a file name that is valid and collision-free on every system. A short name of lowercase letters, digits,
    /// '.', '_' and '-' is normally unchanged. Any other name becomes a readable prefix, a plus sign and a hash.
    /// </summary>
    public static string ToPortable(string name) => IsPlain(name) ? name : ToHashed(name);

    /// <summary>
    /// On Windows, prefixes a reserved device name with an underscore. The result depends on the system, so use it only
    /// for files that stay on this machine.
    /// </summary>
    public static string AvoidDevice(string name) =>
        OperatingSystem.IsWindows() && IsWindowsDevice(name) ? $"_{name}" : name;

    /// <summary>As <see cref="ToPortable"/>, but a plain name gets a hash too.</summary>
    public static string ToHashed(string name)
    {
        var readable = name.Take(MaxReadableLength)
            .Select(character => char.IsAsciiLetterOrDigit(character) || character == '-' ? character : '_');
        var hash = SHA256.HashData(Encoding.UTF8.GetBytes(name)).AsSpan(0, HashBytes);
        return $"{string.Concat(readable)}+{Convert.ToHexStringLower(hash)}";
    }

    /// <summary>Whether Windows takes the name for a device. What follows the first dot makes no difference.</summary>
    public static bool IsWindowsDevice(string name)
    {
        var stem = name.Split('.', 2)[0].TrimEnd(' ').ToUpperInvariant();
        if (stem is "CON" or "PRN" or "AUX" or "NUL" or "CONIN$" or "CONOUT$")
        {
            return true;
        }

        return stem.Length == 4 && stem[..3] is "COM" or "LPT" && stem[3] is (>= '0' and <= '9') or '¹' or '²' or '³';
    }

    private static bool IsPlain(string name) =>
        name.Length is > 0 and <= MaxPlainLength
        && !name.AsSpan().ContainsAnyExcept(PlainCharacters)
        && !name.EndsWith('.')
        && !IsWindowsDevice(name);
}
