using Milena.Operations.Lists;
using MudBlazor;

namespace Milena.WebConsole.Components.Shared;

/// <summary>What <c>ListGroups</c> needs to know of an entry of a list.</summary>
/// <param name="State">The state label shown in the list.</param>
/// <param name="Color">Error or Warning for a failing entry.</param>
/// <param name="Unread">The entry's lag in records.</param>
public sealed record ListEntry(string Name, string State, Color Color = Color.Default, long Unread = 0)
{
    /// <param name="state">Null for any.</param>
    /// <param name="prefix">Null for any.</param>
    public bool IsIn(string? state, string? prefix) =>
        Prefixes.Has(Name, prefix) && (state is null || State.Equals(state, StringComparison.OrdinalIgnoreCase));
}
