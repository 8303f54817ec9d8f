namespace Milena.WebConsole.Components.Pages.Sql;

/// <summary>
/// A table row that is compared by name only. When the data is refreshed, the table then reuses the row's elements, so
/// a click in progress is not lost.
/// </summary>
internal sealed record NamedRow<T>(string Name, T Value)
{
    public bool Equals(NamedRow<T>? other) => Name == other?.Name;

    public override int GetHashCode() => Name.GetHashCode(StringComparison.Ordinal);
}
