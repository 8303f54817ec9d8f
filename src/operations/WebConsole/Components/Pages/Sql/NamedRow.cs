namespace Milena.WebConsole.Components.Pages.Sql;

/// <summary>
/// A table's row that equals each later version of itself. The table then keeps its elements, and with them a click in
/// progress.
/// </summary>
internal sealed record NamedRow<T>(string Name, T Value)
{
    public bool Equals(NamedRow<T>? other) => Name == other?.Name;

    public override int GetHashCode() => Name.GetHashCode(StringComparison.Ordinal);
}
