namespace Milena.Support;

/// <summary>How a system's default file system treats names and open files.</summary>
/// <remarks>
/// Windows: Microsoft's "Naming Files, Paths, and Namespaces", <c>FILE_RENAME_INFORMATION</c> and <c>DeleteFile</c>,
/// without the POSIX semantics that only newer NTFS volumes have. macOS: APFS as it is formatted by default.
/// </remarks>
/// <param name="IgnoresCase">
/// Names that differ only in case are one name, which keeps the case that it was created with.
/// </param>
/// <param name="RestrictsNames">Names of devices, some characters, and a final dot or space are not allowed.</param>
/// <param name="ProtectsOpenFiles">
/// An open file cannot be replaced, and its folder can be neither renamed nor deleted. If it is deleted, its name stays
/// taken until it is closed.
/// </param>
public sealed record DiskRules(bool IgnoresCase, bool RestrictsNames, bool ProtectsOpenFiles)
{
    private const int MaxNameLength = 255;

    private static readonly HashSet<string> Devices = new(
        [
            "CON",
            "PRN",
            "AUX",
            "NUL",
            .. Enumerable.Range(0, 10).SelectMany(number => (string[])[$"COM{number}", $"LPT{number}"]),
        ],
        StringComparer.OrdinalIgnoreCase);

    public static IReadOnlyList<string> Systems { get; } = ["linux", "macos", "windows"];

    /// <summary>The rules of a <see cref="FaultyDisk"/> whose test names none.</summary>
    public static DiskRules Default { get; } = Of(Environment.GetEnvironmentVariable("DISK_RULES") ?? "linux");

    public StringComparison Comparison => IgnoresCase ? StringComparison.OrdinalIgnoreCase : StringComparison.Ordinal;

    public static DiskRules Of(string system) => system switch
    {
        "linux" => new(IgnoresCase: false, RestrictsNames: false, ProtectsOpenFiles: false),
        "macos" => new(IgnoresCase: true, RestrictsNames: false, ProtectsOpenFiles: false),
        "windows" => new(IgnoresCase: true, RestrictsNames: true, ProtectsOpenFiles: true),
        _ => throw new ArgumentException(
            $"There are no disk rules '{system}'; DISK_RULES may be linux, macos or windows.", nameof(system)),
    };

    public bool IsDevice(string name) => RestrictsNames && Devices.Contains(name.Split('.')[0]);

    /// <exception cref="IOException">The path's last name is not allowed.</exception>
    public void CheckName(string path)
    {
        var name = Path.GetFileName(path);
        var hasBadCharacter = name.AsSpan().ContainsAny("<>:\"\\|?*") || name.EndsWith('.') || name.EndsWith(' ');
        if (name.Length > MaxNameLength || IsDevice(name) || (RestrictsNames && hasBadCharacter))
        {
            throw new IOException($"The name of '{path}' is not valid.");
        }
    }
}
