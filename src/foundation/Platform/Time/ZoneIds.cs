using System.Runtime.InteropServices;

namespace Milena.Platform;

/// <summary>Lets names such as Europe/Berlin work on Windows, which has its own names for time zones.</summary>
/// <remarks>
/// .NET converts IANA names to Windows ids only when ICU globalization is enabled, which it is not in this program.
/// This class therefore calls the ICU library of Windows directly.
/// </remarks>
internal static class ZoneIds
{
    private const int MaxIdLength = 128;

    private static readonly GetWindowsId? Translate = OperatingSystem.IsWindows() ? FindTranslation() : null;

    /// <returns>The length of the Windows id; 0 for an unknown zone.</returns>
    [UnmanagedFunctionPointer(CallingConvention.Cdecl, CharSet = CharSet.Unicode)]
    private delegate int GetWindowsId(string name, int length, [Out] char[] windowsId, int capacity, ref int status);

    /// <summary>
    /// The id by which <see cref="TimeZoneInfo"/> finds the zone on this system. A name without a translation stays as
    /// it is.
    /// </summary>
    public static string ToSystemId(string name)
    {
        if (Translate is null)
        {
            return name;
        }

        var id = new char[MaxIdLength];
        var status = 0;
        var length = Translate(name, name.Length, id, id.Length, ref status);
        // A negative status is only a warning.
        return status <= 0 && length > 0 ? new string(id, 0, length) : name;
    }

    /// <summary>Gives a zone the name that it was found by, so that formatted times do not show Windows' id.</summary>
    public static TimeZoneInfo RestoreName(TimeZoneInfo zone, string name)
    {
        if (Translate is null || zone.Id == name)
        {
            return zone;
        }

        return TimeZoneInfo.CreateCustomTimeZone(
            name,
            zone.BaseUtcOffset,
            zone.DisplayName,
            zone.StandardName,
            zone.DaylightName,
            zone.GetAdjustmentRules());
    }

    private static GetWindowsId? FindTranslation()
    {
        if (NativeLibrary.TryLoad(Path.Combine(Environment.SystemDirectory, "icu.dll"), out var icu)
            && NativeLibrary.TryGetExport(icu, "ucal_getWindowsTimeZoneID", out var function))
        {
            return Marshal.GetDelegateForFunctionPointer<GetWindowsId>(function);
        }

        return null;
    }
}
