using Milena.Support;

namespace Milena.Operations.Tests.Reference;

/// <summary>
/// A line of <c>NodeSettings.table</c>. The program never shows these texts, so they are not part of it.
/// </summary>
/// <param name="Default">In Markdown, like <paramref name="Description"/>.</param>
internal sealed record NodeSetting(string Name, string Default, string Description)
{
    public static IReadOnlyList<NodeSetting> All { get; } =
    [
        .. File.ReadLines(Checkout.InProject("Operations.Tests", "Reference", "NodeSettings.table"))
            .Where(line => !line.StartsWith('#'))
            .Select(line => line.Split('|', StringSplitOptions.TrimEntries))
            .Select(cells => new NodeSetting(cells[0], cells[1], cells[2])),
    ];

    public bool IsOfSql => Name.StartsWith("ksql.", StringComparison.Ordinal);

    /// <summary>Null where the default is described in words.</summary>
    public string? DefaultValue => Default.Split('`') is ["", var value, ""] ? value : null;
}
