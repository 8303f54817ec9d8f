namespace Milena.Model;

/// <summary>A problem that needs an operator although a node's service runs. It becomes an alert.</summary>
/// <remarks>Nodes of different versions exchange it, so members must not be renamed. It quotes no record.</remarks>
/// <param name="About">Identifies the problem in the cluster. It stays the same while the problem lasts.</param>
/// <param name="Problem">A sentence that describes the problem.</param>
/// <param name="Remedy">A sentence that tells the operator what to do.</param>
public sealed record ServiceWarning(string About, string Problem, string Remedy)
{
    /// <summary>The id of the affected query; null if the problem concerns the whole service.</summary>
    public string? Query { get; init; }

    /// <summary>True if the state may be intended. It then raises no alert, and only <c>doctor</c> names it.</summary>
    public bool IsNotice { get; init; }
}
