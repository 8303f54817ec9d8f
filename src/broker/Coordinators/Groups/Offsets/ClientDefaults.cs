namespace Milena.Coordinators.Groups.Offsets;

/// <summary>What a broker knows about a client's defaults from the name of its software.</summary>
public static class ClientDefaults
{
    /// <summary>
    /// Whether a consumer without a valid offset may jump to the log end although its user has not asked for that.
    /// Milena's clients default to the log start, and report the gaps that they find.
    /// </summary>
    /// <param name="softwareName">Null for a broker's own request.</param>
    public static bool MayResetToEnd(string? softwareName) =>
        softwareName is not (null or "milena" or "milena-in-process");
}
