namespace Milena.Settings;

/// <summary>Finds the plug-ins in a connector's settings. Their definitions say which settings are passwords.</summary>
internal static class PluginSettings
{
    /// <summary>
    /// For a setting that names a plug-in's class, the prefix of that plug-in's settings; null for any other setting.
    /// </summary>
    public static string? PrefixOf(string setting) => setting.Split('.') switch
    {
        ["connector", "class"] => "",
        ["key" or "value" or "header", "converter"] => $"{setting}.",
        ["transforms" or "predicates", _, "type"] => setting[..^"type".Length],
        _ => null,
    };
}
